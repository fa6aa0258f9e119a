// The sets of shards that routes are made of.
#include <vector>

#include "executor/testing/test_executor.h"
#include "shard/shard_map.h"

namespace cobnut::testing {
namespace {

std::vector<size_t> members_of(const ShardSet& set) {
  std::vector<size_t> members;
  set.each([&](const Shard& shard) { members.push_back(shard.lock.id()); });
  return members;
}

TEST_CASE(
    "shard set: it has what was added, in the order of the slots, for each number of shards") {
  for (const size_t count : {2, 32, 64, 128, 4096}) {
    CAPTURE(count);
    const Harness h(count);
    ShardSet set(h.server.shards);
    CHECK(set.empty());
    set.add_shard(count - 1);
    CHECK((!set.empty() && !set.has_all() && set.has(count - 1) && !set.has(0)));
    set.add_shard(0);
    CHECK(members_of(set) == std::vector<size_t>{0, count - 1});
    set.add_all();
    CHECK(set.has_all());
    CHECK(members_of(set).size() == count);
    set.remove_shard(count / 2);
    CHECK((!set.has_all() && !set.has(count / 2) && set.has(count / 2 - 1)));
    set.clear();
    CHECK(set.empty());
  }
}

}  // namespace
}  // namespace cobnut::testing
