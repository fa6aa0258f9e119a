// The order of invalidations and the replies of deferred commands (J1 and J4 of
// clients/tracking.h).
#include <doctest/doctest.h>

#include "commands/testing/test_clients.h"
#include "executor/testing/test_stores.h"
#include "server_state/stores.h"

namespace cobnut::testing {
namespace {

// Client 1 keeps a copy of "k", and the list "q" of another shard has a job.
struct NearCacheFixture {
  NearCacheFixture() {
    REQUIRE(&clients.shard_of("k") != &clients.shard_of("q"));
    REQUIRE_EQ(clients.send(2, "RPUSH q job"), "2: :1");
    clients.send(1, "HELLO 3");
    REQUIRE_EQ(clients.send(1, "CLIENT TRACKING ON\r\nGET k"), "1: +OK _");
  }

  TestClients clients{false};
  Server& server = clients.server;
};

TEST_CASE_FIXTURE(NearCacheFixture, "J4: an invalidation of all keys delays no other one") {
  Intruder intruder(clients.shard_of("q"));
  CHECK_EQ(clients.send(1, "LPOP q"), "");
  server.tracking.invalidate_all();
  CHECK_EQ(clients.send(2, "SET k new"), "1: >2 invalidate _ >2 invalidate *1 k, 2: +OK");
  intruder.unlock();
  // The command may have read before the invalidation of all keys, so that follows the reply too.
  CHECK_EQ(clients.settle(), "1: job >2 invalidate _");
}

TEST_CASE_FIXTURE(NearCacheFixture, "J4: an invalidation of all keys precedes a later script") {
  server.tracking.invalidate_all();
  CHECK_EQ(clients.send(1, "EVAL \"return redis.call('LPOP', KEYS[1])\" 1 q"),
           "1: >2 invalidate _ job");
}

TEST_CASE_FIXTURE(NearCacheFixture, "J1: an invalidation of all keys follows a finished read") {
  Intruder intruder(clients.shard_of("q"));
  CHECK_EQ(clients.send(1, "LLEN q"), "");
  intruder.unlock();
  server.tracking.invalidate_all();
  CHECK_EQ(clients.settle(), "1: :1 >2 invalidate _");
}

TEST_CASE_FIXTURE(NearCacheFixture, "J4: a write-through that runs again follows earlier changes") {
  add_store(server, StoreWrite::kThrough, kStringColumns).progress.taken_over.store(0);
  server.stores.find("m:*")->tuning.timeout_ms.store(INT32_MAX);
  const auto answer = [&](const WriteTicket::Outcome& outcome) {
    clients.shard_of("m:a").outbox.edit(
        Key("m:a"), [&](OutboxEntry& own) { own.settle_tickets(own.number, outcome); });
    return clients.settle();
  };
  CHECK_EQ(clients.send(1, "SET m:a 1"), "");
  CHECK_EQ(clients.send(2, "SET k new"), "2: +OK");
  CHECK_EQ(answer({.error = "changed", .is_refused = true, .has_lost_basis = true}),
           "1: >2 invalidate *1 k");
  CHECK_EQ(answer({}), "1: +OK");
}

}  // namespace
}  // namespace cobnut::testing
