// The maps in force: the policy of each, and which map a key is in. The longest prefix wins, then
// the map of the key's database.
//
// A table never changes. All shards get the next one at the same moment, so a thread that holds a
// shard reads it without a lock. Cost: match() is a binary search over at most 31 prefixes.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "config/map_definition.h"
#include "keyspace/eviction/eviction.h"
#include "keyspace/maps/awaits.h"
#include "keyspace/values/entry.h"

namespace cobnut {
namespace compression {
class Trainer;
}

// A definition with the server's options filled in. The default is that of keys outside of maps.
struct MapPolicy {
  std::string name;  // empty: no map has this number
  int64_t ttl_ms = 0;
  bool ttl_on_write = false;
  uint32_t max_idle_s = 0;
  uint64_t max_keys = 0, max_bytes = 0;  // 0: no limit
  bool names_eviction = false;           // else the next two are the server's
  EvictionOrder order = EvictionOrder::kNone;
  bool only_expiring = false;
  bool is_logged = true;
  bool is_tiered = false;
  Awaits awaits = kAwaitsBoth;
  // It goes from one table to the next while the map is compressed. nullptr: the map is not.
  std::shared_ptr<compression::Trainer> trainer;
  // It goes from one table to the next too. nullptr: the map has no hand that goes by last uses.
  std::shared_ptr<Duel> duel;

  bool is_limited() const { return max_keys > 0 || max_bytes > 0; }
  bool has_own_hand() const { return is_limited() || names_eviction || is_tiered; }
  bool evicts() const { return order != EvictionOrder::kNone; }
};
using MapPolicies = std::array<MapPolicy, kMapNumbers>;

class MapTable {
 public:
  explicit MapTable(MapPolicies policies = {}, std::vector<std::string> refilled = {});
  MapTable(const MapTable&) = delete;
  MapTable& operator=(const MapTable&) = delete;

  const MapPolicies& policies() const { return policies_; }
  const MapPolicy& operator[](MapNumber map) const { return policies_[map]; }
  MapNumber match(int db, Bytes key) const;
  const MapPolicy& policy_of(int db, Bytes key) const { return policies_[match(db, key)]; }
  MapNumber find(Bytes name) const;  // kNoMap: there is none
  MapNumber of_database(int db) const;

  // -- persistence
  // Whether this table may log a key that the map of another table holds.
  bool may_log_keys_of(const MapTable& other, MapNumber map) const;
  // The prefixes that take keys away from the map, although they match it too.
  std::vector<Bytes> stronger_prefixes(MapNumber map) const;
  // The names of maps that had no persistence, until a compaction has written their keys. The log
  // may lack any key that one of them matches.
  const std::vector<std::string>& refilled() const { return refilled_; }
  bool is_refilled(int db, Bytes key) const;

  // The maps that have some property.
  struct Sets {
    MapSet all = 0;
    MapSet limited = 0;
    MapSet idling = 0;        // with max-idle
    MapSet ttl_on_write = 0;  // with a TTL that every write restarts
    MapSet unlogged = 0;
    MapSet tiered = 0;
    MapSet compressed = 0;    // only this set may have kNoMap
    MapSet weaker = 0;        // their replies wait for less than those about other keys
    MapSet by_frequency = 0;  // their entries count uses
    // A limit, the tier or an eviction of its own takes a map away from the server's hand
    // (eviction.h). At maxmemory, such a map gives keys together with those outside of maps, after
    // them, or never.
    MapSet own_hand = 0;
    MapSet evicted_first = 0;
    MapSet evicted_last = 0;
  };
  const Sets& sets() const { return sets_; }

  // What a limited map takes in all shards together. Each shard adds its changes at once.
  struct alignas(64) Load {
    std::atomic<int64_t> keys{0}, bytes{0};
    std::atomic<int64_t> least_bytes{INT64_MAX};  // the lowest that eviction has seen
  };
  Load& load(MapNumber map) const { return loads_[map]; }

 private:
  // The first 16 bytes of a text, as a number that sorts as they do. Missing bytes are zero.
  using Head = unsigned __int128;
  static Head head_of(Bytes text);

  struct Prefix {
    Head head, mask;  // the bytes of a key's head that count
    Bytes text;
    MapNumber map;
    int shorter;  // the place of the longest other prefix with which this one begins; -1: none
  };

  const MapPolicies policies_;
  const std::vector<std::string> refilled_;
  std::vector<Prefix> prefixes_;  // sorted
  std::vector<std::pair<int, MapNumber>> databases_;
  Sets sets_;
  mutable std::array<Load, kMapNumbers> loads_;
};

using MapTablePointer = std::shared_ptr<const MapTable>;

// Calls f(MapNumber) for each map of the set.
template <typename F>
void for_maps(MapSet maps, F f) {
  for_bits(maps, [&](uint32_t map) { f(static_cast<MapNumber>(map)); });
}

}  // namespace cobnut
