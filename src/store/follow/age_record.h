// The replica set record "mirror:MAP": the time up to which the logged rows have every commit, by
// the database's clock and by that of the machine that wrote it (F17). Any thread, no state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace cobnut::store {

// A moment on the clocks of one machine. No restart of the server affects them.
struct MachineTime {
  std::string boot;  // It differs for each boot of each machine. Empty: it is unknown.
  int64_t boot_ms = 0, unix_ms = 0;

  static MachineTime now();
  // How long before `later` this was, by the clock that shows more. Nothing: nobody can tell.
  std::optional<int64_t> ms_before(const MachineTime& later) const;
};

struct AgeRecord {
  std::string digest;    // It covers the slots, and the maps with their addresses.
  int64_t unix_ms = 0;   // by the database's clock
  std::string database;  // its identity
  // This serves while the database does not answer. A record may lack it.
  MachineTime machine = {};

  std::string encode() const;
  static std::optional<AgeRecord> decode(Bytes text);  // nothing: it is empty or malformed
};

}  // namespace cobnut::store
