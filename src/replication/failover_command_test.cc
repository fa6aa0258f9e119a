#include "replication/failover_command.h"

#include <doctest/doctest.h>

namespace cobnut::replication {
namespace {

ReplicaStats replica(const char* address, int64_t offset) {
  return {.address = address, .port = 7001, .state = ReplicaState::kOnline, .offset = offset};
}

TEST_CASE("the first replica that has everything takes over") {
  FailoverCommand handover;
  handover.begin({}, 0);
  const std::vector<ReplicaStats> behind = {replica("a", 5), replica("b", 7)};
  CHECK(!handover.choose(behind, 9, 1));
  CHECK(!handover.is_late(1'000'000));
  CHECK(handover.choose(behind, 7, 1)->address == "b");
  CHECK(handover.state() == FailoverCommand::State::kHandsOver);
  CHECK(!handover.choose(behind, 7, 2));
}

TEST_CASE("one that is named, and only by force before it has everything") {
  const std::vector<ReplicaStats> both = {replica("a", 7), replica("b", 5)};
  FailoverCommand handover;
  FailoverRequest failover{.host = "b", .port = 7001, .timeout_ms = 100};
  handover.begin(failover, 0);
  CHECK(!handover.choose(both, 7, 100));
  CHECK(handover.is_late(100));
  failover.force = true;
  handover.begin(failover, 0);
  CHECK(!handover.choose(both, 7, 99));
  CHECK(handover.choose(both, 7, 100)->address == "b");
}

TEST_CASE("what can't begin") {
  std::vector<ReplicaStats> replicas;
  CHECK(FailoverCommand::refusal({}, replicas) == err::kFailoverNoReplicas);
  replicas = {replica("a", 1)};
  CHECK(FailoverCommand::refusal({}, replicas).empty());
  CHECK(FailoverCommand::refusal({.force = true}, replicas) == err::kFailoverForce);
  CHECK(FailoverCommand::refusal({.host = "b", .port = 7001}, replicas) ==
        err::kFailoverNoSuchReplica);
  replicas[0].state = ReplicaState::kWaits;
  CHECK(FailoverCommand::refusal({.host = "a", .port = 7001}, replicas) == err::kFailoverNotOnline);
}

}  // namespace
}  // namespace cobnut::replication
