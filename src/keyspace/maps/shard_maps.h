// What one shard knows of its maps: what each of them weighs here, and when a key has idled too
// long. keyspace_maps.cc keeps it up to date.
//
//   M1  An entry holds the number of its map, so a lookup matches no prefix. After a change of the
//       maps, MapReassigner gives old entries their new number. Until it is done, of() matches the
//       prefix, and every decision about a key asks of(). Only the weights go by the old number.
//   M2  The weight of a map is the exact sum over its entries. A Collection counts with the size
//       that it had when its last change was committed.
//   M3  An idle time never counts from before the last restart: reads leave no record, so a key
//       that was loaded or replicated looks older than it is. During a pause nothing idles.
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

// What some keys of a map amount to. Differences wrap around modulo 2^64.
struct MapWeight {
  uint64_t keys = 0;
  uint64_t bytes = 0;
  uint64_t evictable = 0;  // keys that STICK has not marked
  uint64_t expiring = 0;   // of those, the keys with a TTL
  // Only with a tier: the keys whose value could go down, with their share of `bytes`; and the
  // stubs, with the size of their values.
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
  Counter candidates;                             // keys that the map's policy may evict
  Counter tierable_bytes, cold_keys, cold_bytes;  // as in MapWeight
  Counter hits, misses, evicted, expired;

  void reset() {
    for (Counter* each : {&hits, &misses, &evicted, &expired}) each->clear();
  }
};

struct MapAccount {
  MapWeight weight;
  MapCounters stats;
  uint32_t restarted_s = 0;  // monotonic (M3)
};

class ShardMaps {
 public:
  const MapTable& table() const { return *table_; }
  void set_table(MapTablePointer table);

  // -- M1
  MapNumber of(int db, const Entry& entry) const {
    return is_reassigning() ? table_->match(db, entry.key()) : entry.map();
  }
  bool is_reassigning() const { return keys_to_reassign.get() != 0; }
  Counter keys_to_reassign;    // about so many are left for the walk
  uint64_t reassignments = 0;  // how often it had to begin anew

  // -- M2
  void add(MapNumber map, const MapWeight& difference);
  const MapWeight& weight(MapNumber map) const { return accounts_.read()[map].weight; }
  const MapCounters& stats(MapNumber map) const { return accounts_.read()[map].stats; }
  MapCounters& own_stats(MapNumber map) { return accounts_.write()[map].stats; }  // for the holder
  void reset_stats(MapNumber map) {
    if (accounts_.exists()) own_stats(map).reset();
  }
  // Sums over the MapTable::Sets of these names: the keys of own_hand, those of them with a TTL,
  // and the candidates of the other two.
  Counter keys_with_own_hand, expiring_with_own_hand, evicted_first, evicted_last;
  Counter tierable_keys, tierable_bytes;  // sums over the tiered maps

  // The large values among MapTable::refilled() that the log has got whole since the last change of
  // the maps, by database.
  std::set<std::pair<int, Position>> logged_whole;

  // The keys that were loaded for the request that runs now. Its reads of them count as misses.
  std::unordered_set<Position> just_loaded;

  // -- M3
  void set_time(const Timestamp& now) { now_ = now; }
  void pause_idling() { pauses_++; }
  void resume_idling();  // once for each pause. It restarts all idle times
  // Whether the wheel has to look at the key at some time.
  bool has_timer(const Entry& entry) const {
    return entry.may_hold_expired() &&
           (entry.has_deadline() || (table_->sets().idling & map_bit(entry.map())) != 0);
  }
  uint32_t idle_seconds(int db, const Entry& entry) const {  // as max-idle counts them
    return idle_seconds_at(of(db, entry), entry, now_.clock_ms);
  }
  // For a reader, which has a clock of its own: whether the key is past its idle_deadline_ms().
  bool has_idled_out(int db, const Entry& entry, int64_t clock_ms) const;
  // The last Unix millisecond of a key that nobody uses from now on; INT64_MAX: there is none.
  int64_t idle_deadline_ms(int db, const Entry& entry) const;
  int64_t next_deadline_ms(int db, const Entry& entry) const;  // of any kind

 private:
  static MapTablePointer empty_table();
  uint32_t clock_s() const { return static_cast<uint32_t>(now_.clock_ms / 1000); }
  uint32_t idle_seconds_at(MapNumber map, const Entry& entry, int64_t clock_ms) const;
  void publish(MapNumber map, const MapWeight& difference);

  MapTablePointer table_ = empty_table();
  Timestamp now_;
  uint32_t pauses_ = 0;
  Lazy<std::array<MapAccount, kMapNumbers>> accounts_;  // exist from the first map on
};

}  // namespace cobnut
