#include "cluster/backups/campaign.h"

#include <doctest/doctest.h>

#include <memory>

#include "cluster/testing/test_ids.h"

namespace cobnut::cluster {
namespace {

using CampaignStage = Campaign::Stage;

// Node 1 is a replica of node 0, and has all the data of epoch 1. CLUSTER FAILOVER orders its
// election, unless a test clears `is_ordered`.
struct TestCandidate {
  explicit TestCandidate(Bytes copies = "01") {
    Node& myself =
        *bus.members.add(id_of('1').bytes(), node_flag::kMyself | node_flag::kReplica, 0);
    myself.master = bus.members.add(id_of('0').bytes(), node_flag::kMaster, 0);
    bus.copy.roster = std::make_shared<const Roster>(
        Roster{{1, 1}, id_of('0'), id_of('0'), {CopyList{ids_of(copies), 1}}});
    bus.copy.trust = Trust::kAll;
    bus.current_epoch = 1;
    bus.replication.copy.offset = 0;
    bus.replication.copy.is_still = true;
    bus.replication.copy.gate = UINT64_MAX;
    bus.actions = &actions;
  }
  CampaignStage advance(int64_t elapsed_ms = 0) {
    bus.now_ms += elapsed_ms;
    bus.next_tick_ms = kForever;
    campaign.advance(bus, election, leader, is_ordered);
    return campaign.stage();
  }
  void lose_master() {
    is_ordered = false;
    bus.myself().master->flags |= node_flag::kFailed;
  }
  void take_promise(uint64_t epoch, uint64_t offset = 0) {
    campaign.take_reply(bus, id_of('0'),
                        {.kind = BackupMessage::Kind::kAnswer,
                         .epoch = epoch,
                         .data_version = {{1, 1}, offset, true},
                         .is_granted = true});
  }
  void take_refusal(BackupMessage::Kind kind, uint64_t promise) {
    campaign.take_reply(bus, id_of('0'), {.kind = kind, .epoch = 2, .promise = promise});
  }

  BusContext bus;
  Actions actions;
  Election election;
  Leader leader;
  Campaign campaign;
  bool is_ordered = true;
};

TEST_CASE("campaign: a replica stops its data, collects the promises, and then asks for votes") {
  TestCandidate replica;
  CHECK(replica.campaign.stage() == CampaignStage::kWaits);
  replica.bus.replication.copy.is_still = false;
  CHECK(replica.advance() == CampaignStage::kStopsData);
  CHECK(replica.bus.copy.promise.epoch() == 2);

  replica.take_promise(2);  // It comes before the question, so it does not count.
  replica.bus.replication.copy.is_still = true;
  CHECK(replica.advance() == CampaignStage::kAsks);
  replica.take_promise(1);  // It is for another epoch.
  CHECK(replica.advance() == CampaignStage::kAsks);
  CHECK(replica.campaign.waits_for() == ids_of("0"));
  CHECK_FALSE(replica.campaign.wins_by_rule(2));

  replica.take_promise(2);
  CHECK(replica.advance() == CampaignStage::kVotes);
  CHECK(replica.campaign.waits_for().empty());
  CHECK(replica.campaign.is_forced());
  CHECK(replica.campaign.wins_by_rule(2));
  CHECK_FALSE(replica.campaign.wins_by_rule(3));
}

TEST_CASE("campaign: if the votes do not come, the next attempt needs new promises") {
  TestCandidate replica;
  replica.advance();
  replica.take_promise(2);
  REQUIRE(replica.advance() == CampaignStage::kVotes);
  CHECK(replica.advance(replica.bus.next_tick_ms - 1) == CampaignStage::kVotes);
  CHECK(replica.advance(1) == CampaignStage::kAsks);
  CHECK(replica.bus.copy.promise.epoch() == 3);
  CHECK(replica.campaign.waits_for() == ids_of("0"));
  CHECK_FALSE(replica.campaign.is_forced());
}

TEST_CASE("campaign: an attempt ends in any stage when no election is needed") {
  for (const auto stage :
       {CampaignStage::kStopsData, CampaignStage::kAsks, CampaignStage::kVotes}) {
    TestCandidate replica;
    replica.bus.replication.copy.is_still = stage != CampaignStage::kStopsData;
    replica.advance();
    if (stage == CampaignStage::kVotes) replica.take_promise(2);
    REQUIRE(replica.advance() == stage);
    replica.is_ordered = false;
    CHECK(replica.advance() == CampaignStage::kWaits);
    CHECK(replica.campaign.waits_for().empty());
    CHECK_FALSE(replica.campaign.wins_by_rule(2));
  }
}

TEST_CASE("campaign: an attempt ends when this node promises a later epoch") {
  TestCandidate replica;
  replica.advance();
  replica.take_promise(2);
  replica.bus.copy.promise.give(7);
  CHECK(replica.advance() == CampaignStage::kAsks);
  CHECK(replica.bus.copy.promise.epoch() == 8);
}

TEST_CASE("campaign: an answer with newer data ends the attempt, and the candidate pauses") {
  TestCandidate replica;
  replica.advance();
  replica.take_promise(2, 100);
  replica.advance();
  CHECK(replica.advance() == CampaignStage::kWaits);
  CHECK(replica.advance(replica.bus.next_tick_ms - 1) == CampaignStage::kWaits);
  CHECK(replica.advance(1) == CampaignStage::kAsks);
}

TEST_CASE("campaign: no attempt begins while a living copy has newer data") {
  TestCandidate replica("012");
  replica.lose_master();
  replica.bus.copy.statuses[id_of('2')] = {{.data_version = {{1, 1}, 100, true}}, 0};
  replica.advance();
  CHECK(replica.advance(replica.bus.timeout_ms() - 1) == CampaignStage::kWaits);
  CHECK(replica.campaign.waits_for() == ids_of("2"));
  CHECK(replica.advance(1) == CampaignStage::kAsks);
}

TEST_CASE("campaign: after failover-after, a replica asks for votes without the promises") {
  TestCandidate replica("012");
  replica.lose_master();
  replica.bus.settings.failover_after_ms = 5000;
  replica.advance();
  CHECK(replica.advance(2000) == CampaignStage::kAsks);
  CHECK(replica.advance(2999) == CampaignStage::kAsks);
  CHECK(replica.advance(1) == CampaignStage::kVotes);
  CHECK(replica.campaign.is_forced());
  CHECK_FALSE(replica.campaign.wins_by_rule(2));
}

TEST_CASE("campaign: a deposed master leads again without votes") {
  TestCandidate master;
  master.bus.myself().flags = node_flag::kMyself | node_flag::kMaster;
  master.bus.myself().master = nullptr;
  master.bus.copy.deposed_ms = 0;
  CHECK(master.advance() == CampaignStage::kWaits);
  CHECK(master.bus.copy.term == 2);
  CHECK(master.bus.copy.has_won_term);
  CHECK_FALSE(master.bus.copy.is_deposed());
}

TEST_CASE("campaign: a later epoch from a refusal is saved before a message shows it") {
  for (const auto kind : {BackupMessage::Kind::kAnswer, BackupMessage::Kind::kAllowance}) {
    TestCandidate replica;
    replica.advance();
    replica.actions = {};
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
