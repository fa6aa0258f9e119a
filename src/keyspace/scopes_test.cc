#include "keyspace/scopes.h"

#include <doctest/doctest.h>

#include "keyspace/testing/test_maps.h"

namespace cobnut::testing {
namespace {

TEST_CASE("scopes: a mode lasts until the outermost scope ends, in each of its keyspaces") {
  MapFixture a({{.name = "k*", .ttl_ms = 1000}}), b({{.name = "k*", .ttl_ms = 1000}});
  const auto gets_ttl = [](MapFixture& store) {
    store.set("k");
    return store.keyspace.peek(0, Key("k"))->has_expiry();
  };
  {
    ModeScope outer(Keyspace::kWithoutMapTtl, a.keyspace);
    outer.add(b.keyspace);
    outer.add(a.keyspace);
    { const ModeScope inner(Keyspace::kWithoutMapTtl, b.keyspace); }
    CHECK((!gets_ttl(a) && !gets_ttl(b)));
  }
  CHECK((gets_ttl(a) && gets_ttl(b)));
}

TEST_CASE("scopes: another time hides and shows keys, and ends with its scope") {
  MapFixture store;
  store.set("k", MapFixture::kStartMs + 1000);
  store.pass(2000);
  {
    const IgnoreExpiry still(store.keyspace);
    CHECK(store.has("k"));
    const TimeOverride before_deadline(store.keyspace, MapFixture::kStartMs + 1000);
    CHECK(store.has("k"));
  }
  CHECK(!store.has("k"));
}

}  // namespace
}  // namespace cobnut::testing
