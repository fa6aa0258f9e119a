// One rule in each case, shown on a simulated cluster.
#include <doctest/doctest.h>

#include "tests/simulator/cluster.h"

namespace cobnut::cluster {
namespace {

using namespace admin_request;
constexpr int64_t kT = SimulatedCluster::kTimeoutMs;

Meet meeting(const Machine& machine) {
  return {machine.ip, machine.settings.port, machine.settings.bus_port};
}

bool comes_to_serve(Network& network, size_t machine, uint16_t slot, int64_t limit_ms) {
  return network.run_until([&] { return network.serves(machine, slot); }, limit_ms, 1);
}

bool follows(Network& network, size_t replica, size_t master) {
  return network[replica].process.role.master_port == network[master].settings.port;
}

TEST_CASE("bus: nodes that meet one node find each other, and take different epochs") {
  Network network(4, 1, {.hostname = "a.example", .name = "first"});
  for (size_t i = 0; i < 4; i++) {
    network.start(i);
    const SlotRange range = {static_cast<uint16_t>(i * 4096),
                             static_cast<uint16_t>(i * 4096 + 4095)};
    CHECK(network.administer(i, AddSlots{{range}}) == "OK");
    CHECK(network.administer(i, meeting(network[0])) == "OK");
  }
  for (size_t i = 0; i < 4; i++) CHECK(comes_to_serve(network, i, i * 4096, 500));
  network.run_for(20'000);
  CHECK(network.has_equal_tables());
  const ClusterView view = network.view(3);
  REQUIRE(view.nodes.size() == 4);
  for (const NodeView& node : view.nodes) {
    CHECK(node.hostname == "a.example");
    CHECK(node.name == "first");
    CHECK(std::ranges::count(view.nodes, node.config_epoch, &NodeView::config_epoch) == 1);
  }
}

TEST_CASE("bus: a handshake without an answer ends") {
  Network network(2, 1, {.node_timeout_ms = kT});
  network.start(0);
  network.administer(0, meeting(network[1]));
  network.administer(0, meeting(network[1]));
  CHECK(network.view(0).nodes.size() == 2);
  network.run_for(2 * kT);
  CHECK(network.view(0).nodes.size() == 1);
}

TEST_CASE("bus: the replica with most data replaces a dead master after one node timeout") {
  SimulatedCluster cluster(7, 3);
  cluster.cut(0, 3, kT / 2);
  cluster.run_for(kT / 3);
  cluster.kill(0);
  CHECK(!comes_to_serve(cluster, 6, 0, kT));
  CHECK(comes_to_serve(cluster, 6, 0, 50));
  cluster.start(0);
  CHECK(!comes_to_serve(cluster, 0, 0, 3 * kT));
  CHECK(cluster.settles());
  CHECK(follows(cluster, 0, 6));
  CHECK(follows(cluster, 3, 6));
}

TEST_CASE("bus: a replaced master gets no lease from masters that have forgotten it") {
  for (const int64_t away_ms : {4 * kT, 70 * kT}) {  // The second outlasts the ban.
    SimulatedCluster cluster(6, 3);
    for (size_t other = 1; other < 6; other++) {
      const int64_t ms = other == 3 ? 2 * away_ms + 20 * kT : away_ms;
      cluster.cut(0, other, ms);
      cluster.cut(other, 0, ms);
    }
    REQUIRE(comes_to_serve(cluster, 3, 0, 3 * kT));
    cluster.run_for(kT / 2);
    for (size_t other = 1; other < 6; other++)
      CHECK(cluster.administer(other, Forget{cluster[0].id}) == "OK");
    CHECK(!comes_to_serve(cluster, 0, 0, away_ms + 10 * kT));
  }
}

TEST_CASE("bus: a replica replaces a winner that it never reached, unless its keys are gone") {
  for (const bool keys_are_gone : {false, true}) {
    SimulatedCluster cluster(7, 3);
    cluster.cut(0, 3, kT / 2);
    cluster.run_for(kT / 3);
    cluster.kill(0);
    REQUIRE(cluster.run_until([&] { return follows(cluster, 3, 6); }, 2 * kT, 1));
    cluster.kill(6);
    REQUIRE(cluster[3].process.synced_ms == 0);
    cluster.step(3, input::Tick{.link_down_ms = kForever, .replaces_keys = keys_are_gone});
    CHECK(comes_to_serve(cluster, 3, 0, 3 * kT) == !keys_are_gone);
  }
}

TEST_CASE("bus: a paused master stops serving before it is replaced, and learns it by UPDATE") {
  SimulatedCluster cluster(4, 3);
  cluster.pause(0, 2 * kT);
  cluster.cut(3, 0, 10 * kT);
  REQUIRE(comes_to_serve(cluster, 3, 0, 2 * kT));
  CHECK(!comes_to_serve(cluster, 0, 0, 3 * kT));
  CHECK(follows(cluster, 0, 3));
}

TEST_CASE("bus: a master in a minority is down, and comes back") {
  SimulatedCluster cluster(3, 3);
  for (const size_t other : {1, 2}) cluster.cut(other, 0, 3 * kT);
  cluster.run_for(kT * 3 / 4);
  CHECK(!cluster.serves(0, 0));
  cluster.run_for(kT * 3 / 4);
  CHECK(cluster.view(0).is_down);
  CHECK(cluster.settles());
}

TEST_CASE("bus: what prevents an election") {
  SimulatedCluster cluster(4, 3);
  SUBCASE("cluster-replica-no-failover") { cluster[3].settings.replica_no_failover = true; }
  SUBCASE("the candidate's disk") { cluster[3].has_broken_disk = true; }
  SUBCASE("a voter's disk") { cluster[1].has_broken_disk = true; }
  SUBCASE("old data") {
    cluster.cut(0, 3, 30 * kT);
    cluster.run_for(22 * kT);
  }
  cluster.step(3, cluster[3].settings);
  cluster.kill(0);
  CHECK(!comes_to_serve(cluster, 3, 0, 4 * kT));
  cluster[1].has_broken_disk = cluster[3].has_broken_disk = false;
  cluster[3].settings.replica_no_failover = false;
  cluster[3].settings.replica_validity_factor = 0;
  cluster.step(3, cluster[3].settings);
  CHECK(comes_to_serve(cluster, 3, 0, 6 * kT));
}

TEST_CASE("bus: slow disks only delay an election") {
  SimulatedCluster cluster(4, 3);
  cluster.save_ms = kT / 5;
  cluster.kill(0);
  CHECK(comes_to_serve(cluster, 3, 0, 10 * kT));
}

TEST_CASE("bus: a replica that was cut off from most voters waits before it asks for votes") {
  SimulatedCluster cluster(4, 3);
  cluster.kill(0);
  for (const size_t voter : {1, 2}) cluster.cut(voter, 3, 3 * kT);
  cluster.run_for(3 * kT);
  CHECK(!comes_to_serve(cluster, 3, 0, 800));
  CHECK(comes_to_serve(cluster, 3, 0, kT));
}

// Kills master 0, and holds back the votes for its replica 3 from the first request on. Returns the
// epoch of that request, when the replica has won.
uint64_t elect_with_late_votes(SimulatedCluster& cluster, int64_t delay_ms) {
  const auto epoch = [&] { return cluster.cached_view(3)->current_epoch; };
  const uint64_t before = epoch();
  cluster.kill(0);
  REQUIRE(cluster.run_until([&] { return epoch() > before; }, 10 * kT, 1));
  const uint64_t first = epoch();
  for (const size_t voter : {1, 2}) cluster.cut(voter, 3, delay_ms);
  REQUIRE(comes_to_serve(cluster, 3, 0, 10 * kT));
  return first;
}

TEST_CASE("bus: votes that take more than a quarter of the node timeout do not count") {
  SimulatedCluster cluster(4, 3);
  const uint64_t first = elect_with_late_votes(cluster, kT / 3);
  CHECK(cluster.view(3).myself().config_epoch > first);
}

TEST_CASE("bus: the votes of an earlier attempt still count") {
  SimulatedCluster cluster(4, 3, 1, {.node_timeout_ms = 2 * kT});
  const uint64_t first = elect_with_late_votes(cluster, 400);
  CHECK(cluster.view(3).current_epoch > first);
  CHECK(cluster.view(3).myself().config_epoch == first);
}

// Gives master 1 a message of replica 3. Returns true if the master answers.
bool is_answered(Network& network, BusMessage message) {
  const std::string no_slots(kSlotMapBytes, '\0');
  message.sender = network[3].id;
  message.master = network[0].id;
  message.slots = no_slots;
  const LinkId link = network[1].process.state->new_link_id();
  network.step(1, input::Accepted{link, network[3].ip, network[1].ip});
  return !network.step(1, input::Received{link, &message}).sends.empty();
}

TEST_CASE("bus: a voter votes only against a master that has failed and is silent") {
  SimulatedCluster cluster(4, 3, 1, {.node_timeout_ms = kT, .replica_no_failover = true});
  const auto votes_in = [&](uint64_t epoch) {
    return is_answered(cluster, {.type = MessageType::kVoteRequest, .current_epoch = epoch});
  };
  CHECK(!votes_in(9));
  cluster.kill(0);
  is_answered(cluster, {.type = MessageType::kFail, .data = cluster[0].id});
  REQUIRE(cluster.view(1).find(cluster[0].id)->has(node_flag::kFailed));
  CHECK(!votes_in(10));
  cluster.run_for(kT + kT / 10);
  CHECK(votes_in(11));
}

TEST_CASE("bus: a master that restarts remembers its vote") {
  SimulatedCluster cluster(4, 3);
  const auto votes_in = [&](uint64_t epoch) {
    return is_answered(cluster, {.type = MessageType::kVoteRequest,
                                 .current_epoch = epoch,
                                 .message_flags = message_flag::kForced});
  };
  CHECK(votes_in(9));
  CHECK(!votes_in(9));
  cluster.run_for(cluster.save_ms);
  cluster.kill(1);
  cluster.start(1);
  CHECK(!votes_in(9));
  CHECK(votes_in(10));
}

TEST_CASE("bus: CLUSTER FAILOVER") {
  SimulatedCluster cluster(4, 3);
  SUBCASE("loses no write") {
    cluster[0].offset += 100;
    CHECK(cluster.administer(3, Failover{Failover::How::kAgreed}) == "OK");
    REQUIRE(comes_to_serve(cluster, 3, 0, 50));
    CHECK(!cluster.serves(0, 0));
    CHECK(cluster[3].offset >= cluster[0].offset);
    CHECK(cluster.settles());
  }
  SUBCASE("times out, and the master goes on") {
    cluster.cut(0, 3, 10 * kT);
    cluster.administer(3, Failover{Failover::How::kAgreed});
    cluster.run_for(10);
    CHECK(!comes_to_serve(cluster, 0, 0, 5000));
    CHECK(comes_to_serve(cluster, 0, 0, 2000));
  }
  SUBCASE("FORCE needs no master") {
    cluster.kill(0);
    cluster.run_for(10);
    CHECK(cluster.administer(3, Failover{Failover::How::kAgreed}) ==
          "ERR Master is down or failed, please use CLUSTER FAILOVER FORCE");
    cluster.administer(3, Failover{Failover::How::kForce});
    CHECK(comes_to_serve(cluster, 3, 0, 50));
  }
  SUBCASE("TAKEOVER needs no votes") {
    for (const size_t master : {0, 1, 2}) cluster.pause(master, kT);
    cluster.administer(3, Failover{Failover::How::kTakeover});
    CHECK(cluster.serves(3, 0));
    CHECK(cluster.settles());
    CHECK(follows(cluster, 0, 3));
  }
}

TEST_CASE("bus: a master that restarts empty hands over to its replica") {
  for (const size_t masters : {1, 3}) {
    SimulatedCluster cluster(masters + 1, masters);
    cluster[0].offset = 1'000'000;
    cluster.run_for(kT);
    cluster.kill(0);
    cluster[0].offset = 0;
    cluster.start(0);
    CHECK(comes_to_serve(cluster, masters, 0, kT));
    CHECK(cluster.settles());
    CHECK(cluster[0].offset >= 1'000'000);
  }
}

TEST_CASE("bus: a replaced master that is elected right after its start serves at once") {
  SimulatedCluster cluster(4, 3);
  cluster.kill(0);
  REQUIRE(cluster.settles());
  cluster.start(0);
  cluster.run_for(kT / 2);
  cluster.administer(0, Failover{Failover::How::kAgreed});
  CHECK(comes_to_serve(cluster, 0, 0, 50));
}

TEST_CASE("bus: a node that restarts at another address is found") {
  SimulatedCluster cluster(4, 3);
  cluster.kill(0);
  cluster[0].ip = "192.0.2.2";
  cluster.start(0);
  CHECK(cluster.settles());
  CHECK(cluster[3].process.role.master_ip == "192.0.2.2");
}

TEST_CASE("bus: a master that restarts without nodes.conf is replaced, and can be forgotten") {
  SimulatedCluster cluster(4, 3);
  const std::string old_id = cluster[0].id;
  cluster.kill(0);
  cluster[0].disk.clear();
  cluster.start(0);
  CHECK(comes_to_serve(cluster, 3, 0, 2 * kT));
  CHECK(cluster.view(0).nodes.size() == 1);
  CHECK(cluster.view(1).find(old_id)->has(node_flag::kNoAddress));
  cluster.run_for(kT);
  CHECK(cluster.administer(1, Forget{old_id}) == "OK");
  cluster.run_for(2 * kT);
  for (const size_t i : {1, 2, 3}) CHECK(cluster.view(i).nodes.size() == 3);
  CHECK(cluster.administer(2, Forget{old_id}) == "OK");
}

TEST_CASE("bus: a master that restarts with the nodes.conf of its time as a replica is replaced") {
  SimulatedCluster cluster(4, 3);
  const std::string old_disk = cluster[3].disk;
  cluster.administer(3, Failover{Failover::How::kAgreed});
  cluster.run_for(kT);
  REQUIRE(follows(cluster, 0, 3));
  cluster.kill(3);
  cluster[3].disk = old_disk;
  cluster.start(3);
  CHECK(cluster.settles());
  CHECK(follows(cluster, 3, 0));
}

TEST_CASE("bus: a master without a replica gets one of a larger replica set") {
  SimulatedCluster cluster(7, 3);
  cluster.kill(4);
  cluster.run_for(15 * kT);
  CHECK(follows(cluster, 3, 1) != follows(cluster, 6, 1));
  CHECK(follows(cluster, 5, 2));
}

TEST_CASE("bus: a moving slot stays open while its source fails over") {
  SimulatedCluster cluster(4, 3);
  CHECK(cluster.administer(1, SetSlot{7, SetSlot::How::kImporting, cluster[0].id}) == "OK");
  CHECK(cluster.administer(0, SetSlot{7, SetSlot::How::kMigrating, cluster[1].id}) == "OK");
  CHECK(cluster[0].process.slots[7] == SlotState::kMigrating);
  cluster.kill(0);
  CHECK(cluster.settles());
  const ClusterView view = cluster.view(1);
  CHECK(view.nodes[view.open_slots.at(0).node].id == cluster[3].id);
  CHECK(cluster[1].process.slots[7] == SlotState::kImporting);
  CHECK(cluster.administer(1, SetSlot{7, SetSlot::How::kNode, cluster[1].id}) == "OK");
  CHECK(cluster.settles());
  CHECK(cluster.serves(1, 7));
  CHECK(!cluster.serves(3, 7));
  CHECK(!cluster.step(2, input::Admin{1, SetSlot{7, SetSlot::How::kNode, cluster[1].id}}).saves);
}

TEST_CASE("bus: a master follows its last slot once its keys are gone") {
  SimulatedCluster cluster(3, 2);
  const SlotRange range = cluster.view(0).myself().slots[0];
  cluster.administer(1, DeleteSlots{{range}});
  cluster.administer(1, AddSlots{{range}});
  cluster.run_for(kT);
  CHECK(follows(cluster, 2, 1));
  CHECK(!follows(cluster, 0, 1));
  cluster[0].takes_writes = false;
  cluster[0].offset = 0;
  cluster.run_for(kT);
  CHECK(follows(cluster, 0, 1));
}

TEST_CASE("bus: PUBLISH reaches all nodes, and SPUBLISH the replica set") {
  SimulatedCluster cluster(3, 2);
  for (const bool is_sharded : {false, true})
    cluster.step(0, input::Publish{is_sharded, {"news", "hello"}});
  cluster.run_for(10);
  CHECK(cluster[0].deliveries == 0);
  CHECK(cluster[1].deliveries == 1);
  CHECK(cluster[2].deliveries == 2);
}

TEST_CASE("bus: a publication waits in a link that is still opening") {
  SimulatedCluster cluster(2, 2);
  cluster.cut(0, 1, kT / 2);
  cluster.break_links(0);
  cluster.run_for(kT / 4);
  REQUIRE(!cluster.view(0).find(cluster[1].id)->is_connected);
  cluster.step(0, input::Publish{false, {"news", "hello"}});
  cluster.run_for(kT);
  CHECK(cluster[1].deliveries == 1);
}

TEST_CASE("bus: a node that was reset stays out") {
  SimulatedCluster cluster(3, 2);
  const std::string old_id = cluster[2].id;
  CHECK(cluster.administer(2, Reset{.is_hard = false, .has_keys = true}) == "OK");
  CHECK(cluster[2].process.role.drops_keys);
  cluster.run_for(5 * kT);
  CHECK(cluster.view(2).nodes.size() == 1);
  CHECK(cluster.view(2).myself().id == old_id);
  cluster.administer(2, Reset{.is_hard = true});
  CHECK(cluster.view(2).myself().id != old_id);
  CHECK(cluster.administer(2, BumpEpoch{}) == "BUMPED 1");
  CHECK(cluster.administer(2, BumpEpoch{}) == "STILL 1");
}

TEST_CASE("bus: a refused request has the words of Redis, and changes nothing") {
  SimulatedCluster cluster(3, 2);
  const std::string &own = cluster[0].id, &other = cluster[1].id, &replica = cluster[2].id;
  const std::pair<AdminRequest, std::string> refusals[] = {
      {Meet{"nowhere", 1, 2}, "Invalid node address specified: nowhere:1"},
      {Meet{"::1", 60000, 70000}, "Invalid node address specified: ::1:60000"},
      {Forget{"a\nb"}, "Unknown node a\\nb"},
      {Forget{own}, "I tried hard but I can't forget myself..."},
      {Replicate{own}, "Can't replicate myself"},
      {Replicate{replica}, "I can only replicate a master, not a replica."},
      {Replicate{other}, "To set a master the node must be empty and without assigned slots."},
      {Failover{}, "You should send CLUSTER FAILOVER to a replica"},
      {Reset{false, true}, "CLUSTER RESET can't be called with master nodes containing keys"},
      {AddSlots{{{1, 1}}}, "Slot 1 is already busy"},
      {DeleteSlots{{{1, 5}, {5, 6}}}, "Slot 5 specified multiple times"},
      {FlushSlots{true}, "DB must be empty to perform CLUSTER FLUSHSLOTS."},
      {SetSlot{1, SetSlot::How::kImporting, other}, "I'm already the owner of hash slot 1"},
      {SetSlot{9000, SetSlot::How::kMigrating, other}, "I'm not the owner of hash slot 9000"},
      {SetSlot{1, SetSlot::How::kMigrating, "x"}, "I don't know about node x"},
      {SetSlot{1, SetSlot::How::kNode, replica}, "Target node is not a master"},
      {SetConfigEpoch{-1}, "Invalid config epoch specified: -1"}};
  const std::string before = write_nodes_conf(cluster.view(0));
  for (const auto& refusal : refusals)
    CHECK(cluster.administer(0, refusal.first) == "ERR " + refusal.second);
  CHECK(write_nodes_conf(cluster.view(0)) == before);
  CHECK(cluster.administer(2, Forget{own}) == "ERR Can't forget my master!");
}

}  // namespace

}  // namespace cobnut::cluster
