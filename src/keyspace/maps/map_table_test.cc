// Which map a key is in, and which keys a change of the maps brings into the log.
#include "keyspace/maps/map_table.h"

#include <doctest/doctest.h>

#include <random>
#include <set>

#include "keyspace/testing/test_maps.h"

namespace cobnut::testing {
namespace {

// The texts use only a few letters, so that many of them are prefixes of each other.
std::string text_of_few_letters(std::mt19937_64& random, size_t length_max) {
  constexpr char kLetters[] = {'a', 'b', '\0', '\xff'};
  std::string text(random() % (length_max + 1), ' ');
  for (char& letter : text) letter = kLetters[random() % std::size(kLetters)];
  return text;
}

MapNumber match_one_by_one(const MapTable& table, int db, Bytes key) {
  MapNumber best = kNoMap;
  for (MapNumber map = 1; map < kMapNumbers; map++) {
    const Bytes name = table[map].name;
    if (name.ends_with('*') && key.starts_with(name.substr(0, name.size() - 1)) &&
        name.size() > table[best].name.size())
      best = map;
  }
  return best != kNoMap ? best : table.find("db:" + std::to_string(db));
}

}  // namespace

TEST_CASE("map table: the longest prefix wins, then the map of the database") {
  std::mt19937_64 random(1);
  for (int round = 0; round < 200; round++) {
    const std::string stem(round % 3 == 0 ? 14 : 0, 's');  // match() treats 16 bytes apart
    std::set<std::string> names = {"db:1"};
    for (uint64_t left = random() % kMapsMax; left > 0; left--)
      names.insert(stem + text_of_few_letters(random, 4) + "*");
    if (round % 2 == 0) names.erase("*");
    std::vector<MapPolicy> maps;
    for (const std::string& name : names) maps.push_back({.name = name});
    maps.resize(kMapsMax);
    std::ranges::shuffle(maps, random);
    const MapTablePointer table = map_table_of(maps);
    for (int i = 0; i < 100; i++) {
      const std::string key = stem + text_of_few_letters(random, 6);
      REQUIRE(table->match(i % 2, key) == match_one_by_one(*table, i % 2, key));
    }
  }
}

TEST_CASE("map table: the raw bytes of a key count, and a name is found only as a whole") {
  const MapTablePointer table = map_table_of({{.name = "cart:*"}, {}, {.name = "db:3*"}});
  CHECK(table->match(0, "cart:") == 1);
  CHECK(table->match(0, "{cart}:1") == kNoMap);
  CHECK(table->match(3, "other") == kNoMap);  // with a star it is a prefix
  CHECK(table->match(0, "db:31") == 3);
  CHECK(table->find("cart:*") == 1);
  for (const Bytes name : {"cart:", "cart:1", ""}) CHECK(table->find(name) == kNoMap);
}

TEST_CASE("map table: longer prefixes take keys from a map, and all prefixes from a database") {
  const MapTablePointer table = map_table_of(
      {{.name = "a*"}, {.name = "abc*"}, {.name = "ab*"}, {.name = "b*"}, {.name = "db:0"}});
  CHECK(table->stronger_prefixes(1) == std::vector<Bytes>{"ab", "abc"});
  CHECK(table->stronger_prefixes(2).empty());
  CHECK(table->stronger_prefixes(5) == std::vector<Bytes>{"a", "ab", "abc", "b"});
}

TEST_CASE("map table: may_log_keys_of() says no only if no key of the map gets into the log") {
  const MapPolicy unlogged{.name = "a*", .is_logged = false};
  const MapTablePointer before = map_table_of({unlogged});
  const auto may_log = [&](const std::vector<MapPolicy>& after) {
    return map_table_of(after)->may_log_keys_of(*before, 1);
  };
  CHECK(!may_log({unlogged}));
  CHECK(!may_log({{.name = "*"}, {.name = "b*"}, {.name = "db:0"}, unlogged}));
  CHECK(may_log({}));
  CHECK(may_log({{.name = "a*"}}));
  CHECK(may_log({unlogged, {.name = "ab*"}}));
  const MapPolicy database{.name = "db:1", .is_logged = false};
  CHECK(map_table_of({database, {.name = "*"}})->may_log_keys_of(*map_table_of({database}), 1));
}

TEST_CASE("map table: a key is refilled by the names of former maps") {
  const MapTablePointer table = map_table_of({}, {"a*", "db:1"});
  CHECK(table->is_refilled(0, "ab"));
  CHECK(table->is_refilled(1, "b"));
  CHECK(!table->is_refilled(0, "b"));
}

}  // namespace cobnut::testing
