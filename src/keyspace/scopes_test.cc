#include "keyspace/scopes.h"

#include <doctest/doctest.h>

#include "keyspace/testing/test_maps.h"

namespace cobnut::testing {
namespace {

TEST_CASE("scopes: a mode lasts until the outermost scope ends, in each of its keyspaces") {
  MapStore a({{.name = "k*", .ttl_ms = 1000}}), b({{.name = "k*", .ttl_ms = 1000}});
  const auto gets_ttl = [](MapStore& store) {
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
  MapStore store;
  store.set("k", MapStore::kStartMs + 1000);
  store.pass(2000);
  {
    const NothingDue still(store.keyspace);
    CHECK(store.has("k"));
    const AtTime before_deadline(store.keyspace, MapStore::kStartMs + 1000);
    CHECK(store.has("k"));
  }
  CHECK(!store.has("k"));
}

}  // namespace
}  // namespace cobnut::testing
