// One shard's state for the maps. It tracks the "weight" of each map, which is its keys and bytes
// in this shard, and decides when a key has exceeded max-idle. keyspace_maps.cc keeps it up to
// date.
//
//   M1  An entry holds the number of its map, so a lookup need not match prefixes. After the maps
//       have changed, MapReassigner gives old entries their new number. Until it is done, of()
//       matches the prefix, and every decision about a key uses of(). Only the weights still use
//       the old number.
//   M2  The weight of a map is the exact sum over its entries. A Collection counts with the size
//       that it had when its last change was committed.
//   M3  Idle time never counts from before the map's idle times were last restarted. Reads are not
//       logged, so a key that was loaded or replicated looks more idle than it is. No idle time
//       passes during a pause.
//
// Owner: the thread that holds the shard. Any thread may read the Counters.
#pragma once

#include <array>
#include <cstdint>
#include <set>
#include <unordered_set>
#include <utility>

#include "base/clock.h"
#include "base/lazy.h"
#include "keyspace/maps/map_table.h"
#include "keyspace/values/entry.h"
#include "metrics/counters.h"

namespace cobnut {

// The counts and sizes of some keys of a map. A negative difference wraps around modulo 2^64.
struct MapWeight {
  uint64_t keys = 0;
  uint64_t bytes = 0;
  uint64_t evictable = 0;  // keys that STICK has not exempted from eviction
  uint64_t expiring = 0;   // evictable keys that have a TTL
  // The next four fields are used only with an SSD tier. `tierable` counts the keys whose values
  // could move there, and `tierable_bytes` is their share of `bytes`. `cold` counts the keys whose
  // values are there already, and `cold_bytes` is the size of those values.
  uint64_t tierable = 0, tierable_bytes = 0;
  uint64_t cold = 0, cold_bytes = 0;

  MapWeight operator+(const MapWeight& other) const {
    return {keys + other.keys,           bytes + other.bytes,
            evictable + other.evictable, expiring + other.expiring,
            tierable + other.tierable,   tierable_bytes + other.tierable_bytes,
            cold + other.cold,           cold_bytes + other.cold_bytes};
  }
  MapWeight operator-(const MapWeight& other) const {
    return {keys - other.keys,           bytes - other.bytes,
            evictable - other.evictable, expiring - other.expiring,
            tierable - other.tierable,   tierable_bytes - other.tierable_bytes,
            cold - other.cold,           cold_bytes - other.cold_bytes};
  }
  bool operator==(const MapWeight&) const = default;
};
using MapWeights = std::array<MapWeight, kMapNumbers>;

struct MapCounters {
  Counter keys, bytes;
  Counter candidates;                             // number of keys that the map's policy may evict
  Counter tierable_bytes, cold_keys, cold_bytes;  // copies of the totals in MapWeight
  Counter hits, misses, evicted, expired;

  void reset() {
    for (Counter* each : {&hits, &misses, &evicted, &expired}) each->clear();
  }
};

struct MapAccount {
  MapWeight weight;
  MapCounters stats;
  // Monotonic time at which the map's idle times were last restarted (M3).
  uint32_t restarted_s = 0;
};

class ShardMaps {
 public:
  const MapTable& table() const { return *table_; }
  void set_table(MapTablePointer table);

  // -- which map a key is in (M1)
  MapNumber of(int db, const Entry& entry) const {
    return is_reassigning() ? table_->match(db, entry.key()) : entry.map();
  }
  bool is_reassigning() const { return keys_to_reassign.get() != 0; }
  Counter keys_to_reassign;    // estimate of the keys that MapReassigner has yet to visit
  uint64_t reassignments = 0;  // how often a reassignment had to start from the beginning

  // -- the weights of the maps (M2)
  void add(MapNumber map, const MapWeight& difference);
  const MapWeight& weight(MapNumber map) const { return accounts_.read()[map].weight; }
  const MapCounters& stats(MapNumber map) const { return accounts_.read()[map].stats; }
  // Writable counters, only for the thread that holds the shard.
  MapCounters& own_stats(MapNumber map) { return accounts_.write()[map].stats; }
  void reset_stats(MapNumber map) {
    if (accounts_.exists()) own_stats(map).reset();
  }
  // Sums over the MapTable::Sets of the same names. The first two count all keys of the maps in
  // `own_hand`, and their evictable keys with a TTL. The last two count the keys that the maps in
  // `evicted_first` and `evicted_last` may evict.
  Counter keys_with_own_hand, expiring_with_own_hand, evicted_first, evicted_last;
  Counter tierable_keys, tierable_bytes;  // MapWeight's counts, summed over the tiered maps

  // The database and position of each large value in a MapTable::refilled() map that was written to
  // the AOF in full since the last change of the maps.
  std::set<std::pair<int, Position>> logged_whole;

  // The keys that were loaded from a backing store for the current request. That request's reads of
  // them count as misses.
  std::unordered_set<Position> just_loaded;

  // -- idle times (M3)
  void set_time(const Timestamp& now) { now_ = now; }
  void pause_idling() { pauses_++; }
  // Call it once for each pause_idling(). It restarts all idle times.
  void resume_idling();
  // Whether the key needs a timer in the expiry wheel, for a TTL or for max-idle.
  bool has_timer(const Entry& entry) const {
    return entry.may_hold_expired() &&
           (entry.has_deadline() || (table_->sets().idling & map_bit(entry.map())) != 0);
  }
  // Returns the key's idle time as max-idle counts it (M3).
  uint32_t idle_seconds(int db, const Entry& entry) const {
    return idle_seconds_at(of(db, entry), entry, now_.clock_ms);
  }
  // Whether the key is past its idle_deadline_ms(). This is for a reader, which passes its own
  // clock.
  bool has_idled_out(int db, const Entry& entry, int64_t clock_ms) const;
  // Returns the last Unix millisecond in which the key is alive if nobody uses it again, or
  // INT64_MAX if it has no max-idle.
  int64_t idle_deadline_ms(int db, const Entry& entry) const;
  // Returns the earliest deadline from the key's TTL, its members' TTLs and max-idle.
  int64_t next_deadline_ms(int db, const Entry& entry) const;

 private:
  static MapTablePointer empty_table();
  uint32_t clock_s() const { return static_cast<uint32_t>(now_.clock_ms / 1000); }
  uint32_t idle_seconds_at(MapNumber map, const Entry& entry, int64_t clock_ms) const;
  void publish(MapNumber map, const MapWeight& difference);

  MapTablePointer table_ = empty_table();
  Timestamp now_;
  uint32_t pauses_ = 0;
  Lazy<std::array<MapAccount, kMapNumbers>> accounts_;  // allocated when the first map is defined
};

}  // namespace cobnut
