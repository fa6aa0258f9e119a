#include "metrics/top_keys.h"

#include <doctest/doctest.h>

namespace cobnut {
namespace {

TEST_CASE("a hot key that comes late keeps its place among many cold ones") {
  TopKeys table(4, 100);
  for (int i = 0; i < 20000; i++) {
    table.add(Key("cold" + std::to_string(i)), 0, 1);
    if (i >= 10000) table.add(Key("hot"), 0, 3);
  }
  std::vector<CountedKey> keys;
  table.append_largest(2, &keys);
  REQUIRE_EQ(keys.size(), 2);
  CHECK_EQ(keys[0].name, "hot");
  CHECK_EQ(keys[0].amount, 30000);
  CHECK_EQ(keys[1].amount, 1);
}

TEST_CASE("sums of keys keep databases and cut names apart") {
  TopKeys table(1, 3);
  table.add(Key("long1"), 0, 1);
  table.add(Key("long2"), 0, 2);
  table.add(Key("long2"), 1, 4);
  std::vector<CountedKey> keys;
  table.append_largest(10, &keys);
  table.append_largest(10, &keys);
  std::string text;
  for (const CountedKey& key : largest_sums(keys, 10))
    text += key.name + "@" + std::to_string(key.db) + "=" + std::to_string(key.amount) + " ";
  CHECK_EQ(text, "lon@1=8 lon@0=4 lon@0=2 ");
}

}  // namespace
}  // namespace cobnut
