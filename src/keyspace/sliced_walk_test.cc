#include "keyspace/sliced_walk.h"

#include <doctest/doctest.h>

#include <set>
#include <string>

#include "memory/large.h"
#include "memory/pages.h"

namespace cobnut {
namespace {

TEST_CASE("sliced walk: it visits every key that stays, while keys come and databases swap") {
  constexpr int kKeysEach = 1000;
  PagePool pages;
  Keyspace keyspace(0, kSlots, 3, pages, large_allocator(AllocatorKind::kPooled), 0);
  const auto set = [&](int db, const std::string& name) {
    const Key key(name);
    REQUIRE(keyspace.put(db, key, keyspace.edit(db, key), string_value("1"), kNoExpiry,
                         Event::kSet) == Written::kOk);
  };
  for (int i = 0; i < kKeysEach; i++) {
    set(0, "old-a" + std::to_string(i));
    set(2, "old-b" + std::to_string(i));
  }
  std::set<std::string> visited;
  const auto visit = [&](int db, Bytes key, const Entry&) {
    CHECK(db != 1);
    if (key.starts_with("old")) visited.emplace(key);
  };
  SlicedWalk walk(keyspace);
  int slices = 0;
  while (walk.slice(keyspace, visit, [] { return false; })) {
    set(0, "new" + std::to_string(++slices));
    if (slices % 7 != 0) continue;
    keyspace.swap(0, 2);
    walk.swap_databases(0, 2);
  }
  CHECK(visited.size() == 2 * kKeysEach);
  CHECK(slices > 7);
}

}  // namespace
}  // namespace cobnut
