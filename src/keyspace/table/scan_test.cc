// The walk by whole segments. keyspace_random_test.cc has SCAN's cursor.
#include <doctest/doctest.h>

#include <map>
#include <random>
#include <string>

#include "keyspace/testing/test_maps.h"

namespace cobnut::testing {

TEST_CASE("visit_segment() meets each key exactly once, while the table grows and shrinks") {
  for (uint64_t seed = 1; seed <= 6; seed++) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    const std::string tag = seed % 3 == 0 ? "{tag}" : "";  // one slot has segments of its own
    MapFixture store;
    store.fill(tag + "stays", 1000);
    int others = 0;
    const auto resize_to = [&](int count) {
      while (others < count) store.set(tag + "other" + std::to_string(others++));
      while (others > count) store.remove(tag + "other" + std::to_string(--others));
      store.run_background();
    };
    resize_to(seed % 2 == 0 ? 8000 : 0);
    std::map<std::string, int> visits;
    Position from = 0;
    int changes_left = 4;
    do {
      const size_t met = visits.size();
      from = store.keyspace.visit_segment(
          0, from, [&](Found found) { REQUIRE(++visits[std::string(found->key())] == 1); });
      if (visits.size() > met && random() % 3 != 0 && changes_left-- > 0)
        resize_to(others > 0 ? 0 : 4000 + static_cast<int>(random() % 8000));
    } while (from != 0);
    for (int i = 0; i < 1000; i++) REQUIRE(visits.contains(tag + "stays" + std::to_string(i)));
    CHECK(changes_left < 4);
  }
}

}  // namespace cobnut::testing
