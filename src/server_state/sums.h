// What all shards count together, for INFO and for timers. Each function reads only the shards that
// were held since its last call (shard/shard_sum.h). Any thread, also while it holds shards.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "keyspace/maps/map_table.h"
#include "metrics/compression_stats.h"

namespace cobnut {

class ShardMap;
class ShardVersions;

class Sums {
 public:
  struct Sizes {
    uint64_t keys = 0, changes = 0;
    uint64_t entry_bytes = 0, unpublished_bytes = 0;
    uint64_t pool_used = 0, pool_committed = 0;
    uint64_t cold_keys = 0, cold_bytes = 0;
    uint64_t layout_saved_bytes = 0;
  };
  struct Activity {
    uint64_t hits = 0, misses = 0;  // without those of readers (ReaderCounters)
    uint64_t expired = 0, expired_fields = 0, evicted = 0, returned = 0;
    uint64_t blocks_moved = 0, keys_not_moved = 0, shards_repacking = 0;
    uint64_t values_waiting_to_be_freed = 0, values_freed_in_slices = 0;
    uint64_t watches = 0, keys_waited_for = 0, keys_waited_for_or_gone = 0;
  };
  struct Database {
    uint64_t keys = 0, expiring = 0, with_expiring_fields = 0;
  };
  struct Map {
    uint64_t keys_to_reassign = 0;  // summed over all maps
    uint64_t keys = 0, bytes = 0;
    uint64_t hits = 0, misses = 0, evicted = 0, expired = 0;
    uint64_t cold_keys = 0, cold_bytes = 0, tierable_bytes = 0;
  };
  struct Logged {
    uint64_t keys = 0;
    // A compressed or cold value counts with its plain size, and a hash with its field names.
    uint64_t bytes = 0;

    // An estimate. The record of a key is about 8 bytes longer than its entry.
    uint64_t bytes_in_new_log() const { return bytes + keys * 8; }
  };

  explicit Sums(const ShardMap& shards);
  ~Sums();

  Sizes sizes() const;
  Activity activity() const;
  std::vector<Database> databases() const;  // by number. Empty ones at the end may be missing
  // The keys of a database at one moment during the call. Nothing: a shard was held meanwhile.
  std::optional<uint64_t> exact_keys(int db) const;
  std::vector<uint64_t> keys_by_group(int db) const;
  std::vector<std::optional<uint64_t>> exact_keys_by_group(int db) const;
  Map of_map(MapNumber map) const;
  // Without a map, it sums over all keys. The dictionaries are not counted.
  CompressionStats compressed(std::optional<MapNumber> map) const;
  Logged logged(const MapTable& maps) const;  // all keys except those of maps without persistence

  ShardVersions& versions() const;

 private:
  struct Caches;
  const std::unique_ptr<Caches> caches_;
};

}  // namespace cobnut
