#include "keyspace/key_reader.h"

#include <doctest/doctest.h>

#include "keyspace/testing/test_maps.h"

namespace cobnut::testing {
namespace {

TEST_CASE("key reader: it hides a key that has expired, and neither removes nor counts") {
  MapFixture store({{.name = "idle:*", .max_idle_s = 5}});
  store.set("stays");
  store.set("expires", MapFixture::kStartMs + 1000);
  store.set("idle:1");
  store.pass(10'000);
  const KeyReader reader = store.keyspace.reader(0);
  REQUIRE(reader.find(Key("stays")) != nullptr);
  CHECK(reader.find(Key("stays"))->idle_seconds(store.keyspace.clock_ms()) == 10);
  CHECK(reader.find(Key("absent")) == nullptr);
  for (const char* name : {"expires", "idle:1"}) {
    CHECK(reader.find(Key(name)) == nullptr);
    CHECK(reader.with_expired().find(Key(name)) != nullptr);
  }
  size_t shown = 0, all = 0;
  reader.for_each([&](Bytes, const Entry&) { shown++; });
  reader.with_expired().for_each([&](Bytes, const Entry&) { all++; });
  CHECK((shown == 1 && all == 3));
  const KeyspaceStats& stats = store.keyspace.stats();
  CHECK(stats.hits.get() + stats.misses.get() + stats.expired.get() == 0);
  CHECK(store.keyspace.reader(1).find(Key("stays")) == nullptr);
}

}  // namespace
}  // namespace cobnut::testing
