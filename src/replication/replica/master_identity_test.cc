#include "replication/replica/master_identity.h"

#include <doctest/doctest.h>

namespace cobnut::replication {
namespace {

TEST_CASE("master identity: only the followed node may send data") {
  CHECK(may_sync_from("a", "a"));
  CHECK_FALSE(may_sync_from("a", "b"));
  CHECK_FALSE(may_sync_from("a", std::nullopt));
  CHECK_FALSE(may_sync_from("", ""));
}

TEST_CASE("master identity: the bus names a server only by a later ping to the same address") {
  const UnnamedServer server = {.host = "10.0.0.1", .port = 7000, .refused_ms = 100};
  const auto is_named = [&](const char* host, int64_t port, int64_t pinged_ms) {
    return may_sync_from("a", id_by_bus(server, {"a", host, port, pinged_ms}));
  };
  CHECK(is_named("10.0.0.1", 7000, 101));
  CHECK_FALSE(is_named("10.0.0.1", 7000, 100));
  CHECK_FALSE(is_named("10.0.0.2", 7000, 101));
  CHECK_FALSE(is_named("10.0.0.1", 7001, 101));
}

}  // namespace
}  // namespace cobnut::replication
