#include "keyspace/sliced_walk.h"

#include <doctest/doctest.h>

#include <map>
#include <string>

#include "keyspace/testing/test_maps.h"

namespace cobnut::testing {
namespace {

TEST_CASE("sliced walk: it visits each key that stays once, while the tables grow and shrink") {
  constexpr int kKeysEach = 3000;
  MapFixture store;
  store.fill("old-a", kKeysEach, 0);
  store.fill("old-b", kKeysEach, 1);
  std::map<std::string, int> visits;
  SlicedWalk walk(store.keyspace, SlicedWalk::Expired::kSkipped);
  const auto visit = [&](Found found) {
    if (!found->key().starts_with("old")) return;
    CHECK(walk.db() == (found->key().starts_with("old-b") ? 1 : 0));
    visits[std::string(found->key())]++;
  };
  for (int steps = 0; walk.step(visit); steps++) {
    if (steps % 2 == 0) store.fill("new", 10'000);
    for (int i = 0; i < 10'000 && steps % 2 == 1; i++) store.remove("new" + std::to_string(i));
    store.run_background();
  }
  CHECK(visits.size() == 2 * kKeysEach);
  CHECK(std::ranges::all_of(visits, [](const auto& key) { return key.second == 1; }));
  CHECK(!walk.has_met_swap());
  store.keyspace.swap(0, 1);
  CHECK(walk.has_met_swap());
}

TEST_CASE("sliced walk: it keeps to its databases, and visits expired keys only if asked") {
  MapFixture store;
  store.set("other", kNoExpiry, 0);
  store.set("stays", kNoExpiry, 1);
  store.set("expires", MapFixture::kStartMs + 1, 1);
  store.pass(2);
  for (const auto expired : {SlicedWalk::Expired::kSkipped, SlicedWalk::Expired::kVisited}) {
    SlicedWalk walk(store.keyspace, expired, 1, 2);
    int visited = 0;
    while (walk.step([&](Found) { visited++; })) {
    }
    CHECK(visited == (expired == SlicedWalk::Expired::kVisited ? 2 : 1));
  }
}

}  // namespace
}  // namespace cobnut::testing
