// Each reason to wait, in each way to run a write. A new reason is tested here without a change, if
// its hold stops the writes of key "a".
#include "executor/waits/pause_reason.h"

#include <doctest/doctest.h>

#include "commands/testing/test_clients.h"

namespace cobnut::testing {
namespace {

// Makes the reason begin or end, as its owner does.
void set_reason(TestClients& fixture, PauseReason reason, bool on) {
  Server& server = fixture.server;
  constexpr size_t kManyMessageBytes = size_t{1} << 40;
  if (reason == PauseReason::kClientPause) {
    on ? server.client_pause.begin(ClientPause::Kind::kWrites, INT64_MAX, 0)
       : server.client_pause.end();
  } else if (reason == PauseReason::kSubscribersBehind) {
    on ? server.channels.posted(kManyMessageBytes) : server.channels.delivered(kManyMessageBytes);
  } else {
    server.pauses.set(reason, on);
  }
  if (reason == PauseReason::kClosedSlots) server.cluster.slots.set_closed(key_slot("a"), on);
  if (reason == PauseReason::kTargetBehind) server.cluster.slots.set_throttled(key_slot("a"), on);
  if (reason == PauseReason::kLeaseLapsed) {
    server.cluster.is_down = !on;
    server.cluster.serves_until_ms = on ? 0 : INT64_MAX;
  }
  if (!on) server.resume_clients();
}

void put_keys_into_tiered_map(TestClients& fixture) {
  const Status named = fixture.server.options.update([](Options& options) -> Status {
    options.tier_dir = "unused";
    options.tier_size = uint64_t{2} << 30;
    return Ok{};
  });
  REQUIRE(named.ok());
  REQUIRE_EQ(fixture.send(1, "MAP.SET * tier yes max-size 1gb"), "1: +OK");
}

struct WriteCase {
  DispatchStage stage;
  const char* before;  // the reason begins
  const char* request;
  const char* reply;
};

constexpr WriteCase kWaysToWrite[] = {
    {DispatchStage::kBatch, "PING", "SET a 1", "2: +OK"},
    {DispatchStage::kQueue, "MULTI", "SET a 1", "2: +QUEUED"},
    {DispatchStage::kSolo, "RPUSH list x", "BLMOVE list a LEFT LEFT 0", "2: x"},
    {DispatchStage::kSolo, "PING", "EVAL \"return redis.call('incr', KEYS[1])\" 1 a", "2: :1"},
    {DispatchStage::kSolo, "MULTI\r\nSET a 1", "EXEC", "2: *1 +OK"},
    {DispatchStage::kSolo, "MULTI\r\nEVAL \"return redis.call('incr', KEYS[1])\" 1 a", "EXEC",
     "2: *1 :1"},
    {DispatchStage::kGranted, "PING", "SET a 1", "2: +OK"},
    {DispatchStage::kGranted, "PING", "MSET a 1 b 2 c 3 d 4", "2: +OK"},
    {DispatchStage::kGranted, "PING", "EVAL \"return redis.call('incr', KEYS[1])\" 1 a", "2: :1"},
    {DispatchStage::kGranted, "MULTI\r\nSET a 1", "EXEC", "2: *1 +OK"},
};

// The exceptions, which pause_reason.cc explains.
bool lets_pass(PauseReason reason, const WriteCase& write) {
  constexpr PauseSet kSpareGranted = {PauseReason::kReplicasBehind, PauseReason::kSaverBehind,
                                      PauseReason::kEvictionBehind, PauseReason::kMapBehind,
                                      PauseReason::kIndexBehind,    PauseReason::kTargetBehind};
  const bool is_script =
      (std::string(write.before) + write.request).find("EVAL") != std::string::npos;
  if (reason == PauseReason::kSubscribersBehind)
    return write.stage != DispatchStage::kSolo || is_script;
  return write.stage == DispatchStage::kGranted && !is_script && kSpareGranted.has(reason);
}

// Returns what the client gets while the reason lasts.
std::string write_during(TestClients& fixture, PauseReason reason, const WriteCase& write) {
  if (write.stage != DispatchStage::kGranted) {
    set_reason(fixture, reason, true);
    return fixture.send(2, write.request);
  }
  Intruder intruder(fixture.shard_of("a"));
  CHECK_EQ(fixture.send(2, write.request), "");
  set_reason(fixture, reason, true);
  intruder.unlock();
  return fixture.settle();
}

TEST_CASE("wait reasons: each holds in every way to run a command, and then lets it run") {
  for (size_t number = 0; number < kPostponingReasons; number++) {
    const auto reason = static_cast<PauseReason>(number);
    for (const WriteCase& write : kWaysToWrite) {
      CAPTURE(number);
      CAPTURE(&write - kWaysToWrite);
      TestClients fixture(false);
      if (reason == PauseReason::kMapBehind) put_keys_into_tiered_map(fixture);
      fixture.send(1, "CLIENT TRACKING ON");  // so that a write may send messages
      fixture.send(2, write.before);
      const std::string reply = write.reply;
      const bool passes = lets_pass(reason, write);
      CHECK_EQ(write_during(fixture, reason, write), passes ? reply : "");
      fixture.server.resume_clients();  // for another reason
      CHECK_EQ(fixture.settle(), "");
      if (!passes) CHECK(fixture.shard_of("a").keyspace.reader(0).keys_in_slot(key_slot("a")) == 0);
      set_reason(fixture, reason, false);
      CHECK_EQ(fixture.settle(), passes ? "" : reply);
      CHECK(fixture.server.clients.blocked() == 0);
    }
  }
}

TEST_CASE("wait reasons: a client without a password gets NOAUTH from a busy shard in a pause") {
  TestClients fixture(false);
  REQUIRE_EQ(fixture.send(1, "ACL SETUSER default >secret"), "1: +OK");
  set_reason(fixture, PauseReason::kClientPause, true);
  Intruder intruder(fixture.shard_of("a"));
  Client& stranger = fixture.client(2).client;
  stranger.authenticated = false;
  stranger.needs_acl_check = true;
  CHECK_EQ(fixture.send(2, "SET a 1"), "");
  intruder.unlock();
  CHECK(fixture.settle().starts_with("2: -NOAUTH"));
}

TEST_CASE("wait reasons: commands on data wait for the lease, also if they name no key") {
  for (const char* request : {"KEYS *", "SCAN 0", "DBSIZE", "RANDOMKEY", "EVAL_RO return 0"}) {
    CAPTURE(std::string(request));
    TestClients fixture(false);
    set_reason(fixture, PauseReason::kLeaseLapsed, true);
    CHECK_EQ(fixture.send(1, "PING"), "1: +PONG");
    CHECK_EQ(fixture.send(2, request), "");
    set_reason(fixture, PauseReason::kLeaseLapsed, false);
    CHECK_NE(fixture.settle(), "");
  }
}

}  // namespace
}  // namespace cobnut::testing
