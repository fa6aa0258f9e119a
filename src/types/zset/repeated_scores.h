// A rate limiter or a timeline often adds a time as both member and score. The listpack of a small
// sorted set stores such a score as an empty text, which is no valid score. A pair of times in
// milliseconds then takes 12 bytes instead of 20.
//
// Only memory has this form. Files, DUMP and replicas get the listpack of Redis, with every score.
// Any thread may call these functions.
#pragma once

#include <string>

#include "base/bytes.h"
#include "types/listpack/listpack.h"

namespace cobnut::zset {

constexpr Bytes kOmittedScore = "\x80\x01";  // the whole entry of an empty text

inline bool is_omitted(const listpack::Value& score) {
  return !score.is_integer && score.bytes.empty();
}

// These two convert a whole listpack. They return `pack` itself if that changes nothing, and else a
// view of `*converted`. REQUIRES: `pack` is valid, consists of pairs, and is not in `*converted`.
Bytes omit_repeated_scores(Bytes pack, std::string* converted);
Bytes restore_repeated_scores(Bytes pack, std::string* converted);

}  // namespace cobnut::zset
