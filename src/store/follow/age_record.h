// A mirror is a map that keeps a whole SQL table in memory. Its AgeRecord says: "the rows logged so
// far include every commit up to time T". The record goes to the AOF and to replicas under the name
// "mirror:MAP", so that the next master knows how stale the rows are (F17). Any thread may use it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace cobnut::store {

// A moment, read from a machine's boot clock and wall clock. A server restart resets neither.
struct MachineTime {
  // Identifies the machine and its current boot. It is empty if that is unknown.
  std::string boot;
  int64_t boot_ms = 0, unix_ms = 0;

  static MachineTime now();
  // Returns the time from this moment to `later`, by whichever of the two clocks shows more.
  // Returns nullopt if the moments are from different boots, or in the wrong order.
  std::optional<int64_t> ms_before(const MachineTime& later) const;
};

struct AgeRecord {
  std::string digest;    // a checksum of the map definitions and of the node's hash slots
  int64_t unix_ms = 0;   // Memory has every commit up to this time of the database's clock.
  std::string database;  // identifies the database whose clock gave unix_ms
  // The same moment as `unix_ms`, by the clocks of the Cobnut machine. A restarted server can thus
  // compute the record's age while the database is down. It may be empty.
  MachineTime machine = {};

  std::string encode() const;
  // Returns nullopt if the text is empty or malformed.
  static std::optional<AgeRecord> decode(Bytes text);
};

}  // namespace cobnut::store
