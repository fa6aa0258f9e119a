// Prefetches into the CPU cache what the commands of a batch will read, so that their cache misses
// overlap. A lookup reads the root of the hash table, one line (bucket) of it, and the entry
// (keyspace.h). Each of these steps is done for all keys before the next step begins.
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

  // Prefetches the hash table root for each key. With many shards, finding the root misses the
  // cache too. These misses overlap only if no shard is locked in between.
  void fetch_roots(std::span<const Request> batch) const;
  // Prefetches the table lines and entries of the batch's keys, whose roots were prefetched
  // earlier. `keys` is the total number of keys. `shares_value` is true if two adjacent requests
  // may name members of the same value.
  void warm(std::span<const Request> batch, size_t keys, bool shares_value);

  // -- Keys that are used inside transactions and scripts, and that no request of the batch lists
  void add_inner(int db, Position position, bool writes);
  size_t inner_count() const { return inner_.size(); }
  void drop_inner_after(size_t count) { inner_.resize(count); }
  void warm_inner();  // prefetches the keys from add_inner(); warm() calls it too

  static constexpr size_t kEntriesAtOnce = 128;

 private:
  struct WantedKey {
    const Keyspace* keyspace;
    Position position;
    int db;
    bool writes;
    TableProbe probe;  // valid once the key's table line has been prefetched
  };

  void fetch_entries(std::span<const WantedKey> keys);
  void fetch_members(std::span<const Request> batch) const;

  const ShardMap& shards_;
  std::vector<WantedKey> inner_;
  Handle likely_[kEntriesAtOnce];
};

}  // namespace cobnut
