// Fetches into the processor's cache what the commands of a batch will read, so that their cache
// misses overlap. A lookup reads the root of the table, a line of it, and the entry (keyspace.h).
// Each of these steps is made for all keys before the next one begins.
//
// Every function REQUIRES that the shards of the keys are held. Owner: a loop's thread.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "command_api/request.h"
#include "shard/shard_map.h"

namespace cobnut {

class Prefetcher {
 public:
  explicit Prefetcher(const ShardMap& shards) : shards_(shards) {}

  // With many shards, the way to a root misses the cache too. These misses overlap only if no shard
  // is locked in between.
  void fetch_roots(std::span<const Request> batch) const;
  // The roots of these requests' keys were fetched before. `keys`: how many
  // they have. `shares_value`: two neighbours may name members of one value.
  void warm(std::span<const Request> batch, size_t keys, bool shares_value);

  // -- keys that no request of the batch shows: those of transactions and scripts
  void add_inner(int db, Position position, bool writes);
  size_t inner_count() const { return inner_.size(); }
  void drop_inner_after(size_t count) { inner_.resize(count); }
  void warm_inner();  // warm() does this too

  static constexpr size_t kEntriesAtOnce = 128;

 private:
  struct WantedKey {
    const Keyspace* keyspace;
    Position position;
    int db;
    bool writes;
    TableProbe probe;  // once its line is fetched
  };

  void fetch_entries(std::span<const WantedKey> keys);
  void fetch_members(std::span<const Request> batch) const;

  const ShardMap& shards_;
  std::vector<WantedKey> inner_;
  Handle likely_[kEntriesAtOnce];
};

}  // namespace cobnut
