// Completes the age in a key's eviction byte (ages.h) by what the key's entry knows. The byte is
// cheap to read, and can tell apart keys of the same second. But it is coarse, and it wraps around.
// The entry has the second of the last use, for half a year. Under LFU it has the minute, and a
// count of uses (frequency.h).
//
// An EntryAges has no side effects. Owner: the thread that holds the shard.
#pragma once

#include <cstdint>

#include "keyspace/eviction/age_clock.h"
#include "keyspace/eviction/ages.h"
#include "keyspace/values/entry_store.h"

namespace cobnut {

// Returns the monotonic second of the key's last use. Under LFU it is the end of that minute.
inline int64_t last_use_s(const EntryStore& entries, const Entry& entry) {
  return int64_t{entries.clock_s()} - entries.idle_seconds(entry);
}

class EntryAges {
 public:
  EntryAges(const Ages& ages, const AgeClock& clock, const EntryStore& entries)
      : ages_(ages), clock_(clock), entries_(entries) {}

  // Returns the byte for a key that has no age yet. It takes only the TTL bit from `byte`.
  uint8_t first_byte(const Entry& entry, uint8_t byte) const;
  // Returns the byte for a key whose age may have wrapped around, or has stood still for long (R6).
  // No key becomes younger, except that the oldest ones all get the same age.
  uint8_t reviewed_byte(const Entry& entry, uint8_t byte) const;

  // Returns what the time of the key's last use adds to its coldness. An earlier use adds more, and
  // within one second fewer uses do. The result is above 0 and within Ages::kTimeMask, and it does
  // not change while time passes.
  int64_t coldness_by_time(const Entry& entry, uint8_t byte) const;
  // Returns true if the keys with this byte may have idled for very different times. Otherwise it
  // does not pay to read their entries.
  bool needs_time(uint8_t byte) const;

 private:
  uint32_t least_age_by_frequency(const Entry& entry) const;

  const Ages ages_;
  const AgeClock& clock_;
  const EntryStore& entries_;
};

}  // namespace cobnut
