// The arguments that SCAN, HSCAN, SSCAN and ZSCAN share. Any thread, no state.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "base/text.h"
#include "command_api/command.h"

namespace cobnut {

// "*" is no pattern: it also takes the empty name.
struct ScanPattern {
  Bytes text = "*";
  bool takes(Bytes name) const { return text == "*" || glob_match(text, name); }
};

struct ScanArguments {
  ScanPattern pattern;
  size_t count = 10;
  std::optional<Bytes> type;  // SCAN's TYPE
  bool no_values = false;     // HSCAN's NOVALUES, ZSCAN's NOSCORES

  bool takes(Bytes key, Type its_type) const {
    return pattern.takes(key) && (!type || equal_ignore_case(*type, type_name(its_type)));
  }
};

// What Redis 7.2 takes: a number below 2^64, also with blanks, a sign or zeros before it, but not a
// negative one that is written plainly.
std::optional<uint64_t> parse_scan_cursor(Bytes text);
// COUNT's value among arguments that may be malformed; 10 as long as there is none.
uint64_t scan_count(std::span<const Bytes> argv);
// [MATCH pattern] [COUNT count], and what `extra` allows beside them. False: an error is replied.
enum class ScanExtra : uint8_t { kNone, kType, kNoValues, kNoScores };
bool parse_scan_arguments(Context& cx, std::span<const Bytes> argv, ScanExtra extra,
                          ScanArguments* arguments);
void reply_scan_cursor(Context& cx, uint64_t cursor);  // the reply's head; an array follows

}  // namespace cobnut
