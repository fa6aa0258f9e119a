// Which shards have the keys of a database, by their published counters. These classes hold no
// shard. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace cobnut {

struct Server;

// Its answers are hints: they may be old, and may show the middle of a transaction.
class KeyDistribution {
 public:
  KeyDistribution(const Server& server, int db) : server_(server), db_(db) {}

  uint64_t keys_of(size_t shard) const;
  uint64_t total();
  // The first shard from `shard` on that has a key, or the number of shards.
  size_t next_with_keys(size_t shard);
  // Draws a shard with the chance of its share of the keys. Nothing: the drawn key has gone.
  // REQUIRES: total() is not 0.
  std::optional<size_t> draw();

 private:
  const std::vector<uint64_t>& by_group();

  const Server& server_;
  const int db_;
  std::vector<uint64_t> by_group_;  // the groups of shard/shard_sum.h. Empty: not needed yet
};

// Finds the shards that a walk may skip without their locks. Each had no key at some moment of the
// object's life at which nobody held it. So no transaction was half done there.
class EmptyShards {
 public:
  EmptyShards(const Server& server, int db) : server_(server), db_(db) {}

  // The first shard from `shard` on that has a key or is held, or the number of shards.
  size_t skip(size_t shard);

 private:
  const Server& server_;
  const int db_;
  std::vector<std::optional<uint64_t>> by_group_;  // as Sums::exact_keys_by_group(), once needed
};

}  // namespace cobnut
