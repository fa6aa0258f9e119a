// The current set of maps. A map is a group of keys with its own policy for TTL, eviction and more
// (README.md). This table holds each map's policy, and finds the map of a key. The longest matching
// prefix wins, and if none matches, the map of the key's database applies.
//
// A table is immutable. All shards switch to the next one at the same moment, so a thread that
// holds a shard reads it without a lock. Cost: match() is a binary search over at most 31 prefixes.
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

// The settings of one map, with the server's options filled in where the map sets none. The default
// values are those for keys outside of maps.
struct MapPolicy {
  std::string name;  // empty if no map has this number
  int64_t ttl_ms = 0;
  bool ttl_on_write = false;
  uint32_t max_idle_s = 0;
  uint64_t max_keys = 0, max_bytes = 0;  // 0 means no limit
  // Whether the map sets its own eviction policy. If not, `order` and `only_expiring` are the
  // server's.
  bool names_eviction = false;
  EvictionOrder order = EvictionOrder::kNone;
  bool only_expiring = false;
  bool is_logged = true;
  bool is_tiered = false;
  bool is_mirror = false;
  Awaits awaits = kAwaitsAll;
  // Trains the map's compression dictionaries, and is nullptr if the map is not compressed. The
  // next MapTable inherits it while the map stays compressed.
  std::shared_ptr<compression::Trainer> trainer;
  uint32_t list_compress_depth = 0;  // the server's option, which only the policy of kNoMap has
  // Decides between recency and probation for this map, and is nullptr unless the map chooses keys
  // by their last use, for eviction or for the tier. The next MapTable inherits it.
  std::shared_ptr<Duel> duel;

  bool is_limited() const { return max_keys > 0 || max_bytes > 0; }
  bool has_own_hand() const { return is_limited() || names_eviction || is_tiered; }
  bool evicts() const { return order != EvictionOrder::kNone; }
  // Under LRM an entry has the time of its last write, unless max-idle or the tier needs its reads.
  bool times_only_writes() const {
    return order == EvictionOrder::kLrm && max_idle_s == 0 && !is_tiered;
  }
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
  MapNumber find(Bytes name) const;  // returns kNoMap if no map has this name
  MapNumber of_database(int db) const;

  // -- persistence
  // Whether, under this table, the AOF may get a key that belongs to `map` under the table `other`.
  bool may_log_keys_of(const MapTable& other, MapNumber map) const;
  // Returns the prefixes of other maps that win over `map` for some of the keys that it matches.
  std::vector<Bytes> stronger_prefixes(MapNumber map) const;
  // Returns the names of the maps that had persistence off, and whose keys no compaction has
  // written since. The AOF may lack any key that one of them matches.
  const std::vector<std::string>& refilled() const { return refilled_; }
  bool is_refilled(int db, Bytes key) const;

  // For each property, the set of the maps that have it.
  struct Sets {
    MapSet all = 0;
    MapSet limited = 0;
    MapSet idling = 0;        // maps with max-idle
    MapSet ttl_on_write = 0;  // maps with a TTL that every write restarts
    MapSet unlogged = 0;
    MapSet tiered = 0;
    MapSet compressed = 0;  // the only one of these sets that may contain kNoMap
    // Maps whose replies do not wait for the disk or not for the backups (awaits.h).
    MapSet weaker = 0;
    MapSet by_frequency = 0;  // maps under LFU, whose entries count their uses
    // A map that has a limit, the tier or its own eviction policy is in `own_hand`. It chooses its
    // own victims (map_hand.h), and the server's search (eviction.h) skips its keys. At maxmemory,
    // the maps in `evicted_first` lose keys along with the keys outside of maps, those in
    // `evicted_last` only afterwards, and the rest never.
    MapSet own_hand = 0;
    MapSet evicted_first = 0;
    MapSet evicted_last = 0;
  };
  const Sets& sets() const { return sets_; }

  // The keys and bytes of a map with a limit, summed over all shards. Each shard adds its changes
  // immediately.
  struct alignas(64) Load {
    std::atomic<int64_t> keys{0}, bytes{0};
    // The lowest size that eviction has seen, in the unit of the limit, and at least the limit.
    std::atomic<int64_t> least_size{INT64_MAX};
  };
  Load& load(MapNumber map) const { return loads_[map]; }

 private:
  // The first 16 bytes of a text, padded with zeros, as a number that sorts like the text.
  using Head = unsigned __int128;
  static Head head_of(Bytes text);

  struct Prefix {
    Head head, mask;  // `mask` selects the bytes of a key's Head that must equal `head`
    Bytes text;
    MapNumber map;
    int shorter;  // index of the longest other prefix with which this one begins, or -1
  };

  const MapPolicies policies_;
  const std::vector<std::string> refilled_;
  std::vector<Prefix> prefixes_;  // sorted by text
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
