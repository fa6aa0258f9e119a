#include "server_state/key_distribution.h"

#include <numeric>

#include "base/random.h"
#include "server_state/server.h"
#include "shard/shard_sum.h"

namespace cobnut {
namespace {

constexpr size_t kGroup = ShardVersions::kGroupShards;
// On a busy server the sums cost a look at every shard. So only a long gap asks for them.
constexpr size_t kLongGap = 4 * kGroup;

const Counter& key_counter(const Shard& shard, int db) {
  return shard.keyspace.stats().databases[static_cast<size_t>(db)].keys;
}

}  // namespace

uint64_t KeyDistribution::keys_of(size_t shard) const {
  return key_counter(*server_.shards[shard], db_).get();
}

const std::vector<uint64_t>& KeyDistribution::by_group() {
  if (by_group_.empty()) by_group_ = server_.sums.keys_by_group(db_);
  return by_group_;
}

uint64_t KeyDistribution::total() { return std::reduce(by_group().begin(), by_group().end()); }

size_t KeyDistribution::next_with_keys(size_t shard) {
  for (const size_t first = shard; shard < server_.shards.size();) {
    const bool uses_sums = !by_group_.empty() || shard - first >= kLongGap;
    if (uses_sums && by_group()[shard / kGroup] == 0) {
      shard += kGroup - shard % kGroup;
    } else if (keys_of(shard) == 0) {
      shard++;
    } else {
      return shard;
    }
  }
  return server_.shards.size();
}

std::optional<size_t> KeyDistribution::draw() {
  uint64_t nth = fast_random() % total();
  size_t group = 0;
  while (nth >= by_group_[group]) nth -= by_group_[group++];
  const size_t first = group * ShardVersions::kGroupShards;
  const size_t end = first + server_.sums.versions().shards(group).size();
  for (size_t shard = first; shard < end; shard++) {
    const uint64_t keys = keys_of(shard);
    if (nth < keys) return shard;
    nth -= keys;
  }
  return std::nullopt;
}

size_t EmptyShards::skip(size_t shard) {
  ShardVersions& versions = server_.sums.versions();
  for (const size_t first = shard; shard < server_.shards.size();) {
    if (by_group_.empty() && shard - first >= kLongGap)
      by_group_ = server_.sums.exact_keys_by_group(db_);
    if (!by_group_.empty() && by_group_[shard / kGroup] == uint64_t{0}) {
      shard += kGroup - shard % kGroup;
      continue;
    }
    Shard& next = *server_.shards[shard];
    const Counter& keys = key_counter(next, db_);
    if (keys.get() != 0 || versions.read_exactly(next, keys) != uint64_t{0}) return shard;
    shard++;
  }
  return server_.shards.size();
}

}  // namespace cobnut
