// Which shards have the keys of a database, by their published counters. It holds no shard, so the
// answers may be old. But it misses no key that stays for the object's whole life. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace cobnut {

struct Server;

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

}  // namespace cobnut
