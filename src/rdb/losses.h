// What a copy lacks if its reader is another server, which knows less than this one.
#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"

namespace cobnut::rdb {

using Losses = uint8_t;                 // a set of the following bits
constexpr Losses kLostTtls = 1;         // the TTLs of fields or members
constexpr Losses kLostStreamState = 2;  // An extended stream is sent as its fallback.
constexpr Losses kLostSuggestions = 4;  // The reader fails at them, so nobody can accept this.
constexpr Losses kAllLosses = kLostTtls | kLostStreamState | kLostSuggestions;

constexpr Bytes kRefusalOfCopy = "this replica is refused, because ";

// Returns kRefusalOfCopy, a reason and the way out. REQUIRES: `losses` is not empty.
inline std::string refusal_of(Losses losses) {
  const std::string begin(kRefusalOfCopy);
  if (losses & kLostSuggestions)
    return begin + "only Cobnut can load suggestions. Delete the keys of FT.SUGADD at the master";
  if (losses & kLostTtls) {
    return begin +
           "it would not get the TTLs of fields or members. List it in the master's "
           "repl-field-ttl-replicas: as ADDRESS:PORT if it knows the TTLs of fields, or else as "
           "lossy:ADDRESS:PORT";
  }
  return begin +
         "it would not get the producers and released entries of streams. List it in the master's "
         "repl-xnack-replicas: as ADDRESS:PORT if it is Redis 8.8 or later, or else as "
         "lossy:ADDRESS:PORT";
}

}  // namespace cobnut::rdb
