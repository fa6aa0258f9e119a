// Each reason to wait, in each way to run a write. A new reason is tested here without a change, if
// its hold stops the writes of key "a".
#include "executor/waits/pause_reason.h"

#include <doctest/doctest.h>

#include "commands/testing/test_clients.h"

namespace cobnut::testing {
namespace {

// Makes the reason begin or end, as its owner does.
void set_reason(Party& party, Hold reason, bool on) {
  Server& server = party.server;
  constexpr size_t kManyMessageBytes = size_t{1} << 40;
  if (reason == Hold::kClientPause) {
    on ? server.pause.begin(ClientPause::Kind::kWrites, INT64_MAX, 0) : server.pause.end();
  } else if (reason == Hold::kSubscribersBehind) {
    on ? server.channels.posted(kManyMessageBytes) : server.channels.delivered(kManyMessageBytes);
  } else {
    server.holds.set(reason, on);
  }
  if (reason == Hold::kClosedSlots) server.cluster.slots.set_closed(key_slot("a"), on);
  if (reason == Hold::kTargetBehind) server.cluster.slots.set_throttled(key_slot("a"), on);
  if (reason == Hold::kLeaseLapsed) {
    server.cluster.is_down = !on;
    server.cluster.serves_until_ms = on ? 0 : INT64_MAX;
  }
  if (!on) server.resume_clients();
}

void put_keys_into_tiered_map(Party& party) {
  const Status named = party.server.options.update([](Options& options) -> Status {
    options.tier_dir = "unused";
    options.tier_size = uint64_t{2} << 30;
    return Ok{};
  });
  REQUIRE(named.ok());
  REQUIRE_EQ(party.send(1, "MAP.SET * tier yes max-size 1gb"), "1: +OK");
}

struct WayToWrite {
  WaitWay way;
  const char* before;  // the reason begins
  const char* request;
  const char* reply;
};

constexpr WayToWrite kWaysToWrite[] = {
    {WaitWay::kBatch, "PING", "SET a 1", "2: +OK"},
    {WaitWay::kQueue, "MULTI", "SET a 1", "2: +QUEUED"},
    {WaitWay::kAlone, "RPUSH list x", "BLMOVE list a LEFT LEFT 0", "2: x"},
    {WaitWay::kAlone, "PING", "EVAL \"return redis.call('incr', KEYS[1])\" 1 a", "2: :1"},
    {WaitWay::kAlone, "MULTI\r\nSET a 1", "EXEC", "2: *1 +OK"},
    {WaitWay::kAlone, "MULTI\r\nEVAL \"return redis.call('incr', KEYS[1])\" 1 a", "EXEC",
     "2: *1 :1"},
    {WaitWay::kGranted, "PING", "SET a 1", "2: +OK"},
    {WaitWay::kGranted, "PING", "MSET a 1 b 2 c 3 d 4", "2: +OK"},
    {WaitWay::kGranted, "PING", "EVAL \"return redis.call('incr', KEYS[1])\" 1 a", "2: :1"},
    {WaitWay::kGranted, "MULTI\r\nSET a 1", "EXEC", "2: *1 +OK"},
};

// The exceptions, which pause_reason.cc explains.
bool lets_pass(Hold reason, const WayToWrite& write) {
  constexpr HoldSet kSpareGranted = {
      Hold::kClientPause, Hold::kLogBehind,       Hold::kReplicasBehind, Hold::kSaverBehind,
      Hold::kFailover,    Hold::kClusterFailover, Hold::kEvictionBehind, Hold::kMapBehind,
      Hold::kIndexBehind, Hold::kTargetBehind};
  const bool is_script =
      (std::string(write.before) + write.request).find("EVAL") != std::string::npos;
  if (reason == Hold::kSubscribersBehind) return write.way != WaitWay::kAlone || is_script;
  return write.way == WaitWay::kGranted && !is_script && kSpareGranted.has(reason);
}

// Returns what the client gets while the reason lasts.
std::string write_during(Party& party, Hold reason, const WayToWrite& write) {
  if (write.way != WaitWay::kGranted) {
    set_reason(party, reason, true);
    return party.send(2, write.request);
  }
  Intruder intruder(party.shard_of("a"));
  CHECK_EQ(party.send(2, write.request), "");
  set_reason(party, reason, true);
  intruder.leave();
  return party.settle();
}

TEST_CASE("wait reasons: each holds in every way to run a command, and then lets it run") {
  for (size_t number = 0; number < kWaitReasons; number++) {
    const auto reason = static_cast<Hold>(number);
    for (const WayToWrite& write : kWaysToWrite) {
      CAPTURE(number);
      CAPTURE(&write - kWaysToWrite);
      Party party(false);
      if (reason == Hold::kMapBehind) put_keys_into_tiered_map(party);
      party.send(1, "CLIENT TRACKING ON");  // so that a write may send messages
      party.send(2, write.before);
      const std::string reply = write.reply;
      const bool passes = lets_pass(reason, write);
      CHECK_EQ(write_during(party, reason, write), passes ? reply : "");
      party.server.resume_clients();  // for another reason
      CHECK_EQ(party.settle(), "");
      if (!passes) CHECK(party.shard_of("a").keyspace.reader(0).keys_in_slot(key_slot("a")) == 0);
      set_reason(party, reason, false);
      CHECK_EQ(party.settle(), passes ? "" : reply);
      CHECK(party.server.clients.blocked() == 0);
    }
  }
}

}  // namespace
}  // namespace cobnut::testing
