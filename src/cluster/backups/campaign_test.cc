#include "cluster/backups/campaign.h"

#include <doctest/doctest.h>

#include <memory>

#include "cluster/testing/test_ids.h"

namespace cobnut::cluster {
namespace {

// A replica that has asked its master for a promise.
struct AskingReplica {
  AskingReplica() {
    Node& myself =
        *bus.members.add(id_of('1').bytes(), node_flag::kMyself | node_flag::kReplica, 0);
    myself.master = bus.members.add(id_of('0').bytes(), node_flag::kMaster, 0);
    bus.copy.roster = std::make_shared<const Roster>(
        Roster{{1, 1}, id_of('0'), id_of('0'), {CopyList{ids_of("01"), 1}}});
    bus.copy.trust = Trust::kAll;
    bus.current_epoch = 1;
    bus.replication.copy.offset = 0;
    bus.replication.copy.is_still = true;
    bus.replication.copy.gate = UINT64_MAX;
    bus.actions = &actions;
    campaign.advance(bus, election, leader, true);
    actions = {};
  }
  void take_refusal(BackupMessage::Kind kind, uint64_t promise) {
    campaign.take_reply(bus, id_of('0'), {.kind = kind, .epoch = 2, .promise = promise});
  }

  BusContext bus;
  Actions actions;
  Election election;
  Leader leader;
  Campaign campaign;
};

TEST_CASE("campaign: a later epoch from a refusal is saved before a message shows it") {
  for (const auto kind : {BackupMessage::Kind::kAnswer, BackupMessage::Kind::kAllowance}) {
    AskingReplica replica;
    REQUIRE(replica.bus.current_epoch == 2);
    replica.take_refusal(kind, 2);
    CHECK_FALSE(replica.actions.saves);
    replica.take_refusal(kind, 7);
    CHECK(replica.bus.current_epoch == 7);
    CHECK(replica.actions.saves);
  }
}

}  // namespace
}  // namespace cobnut::cluster
