// Clusters that run themselves: seeds, joining, balance, leaving and the handover before a stop.
#include <doctest/doctest.h>

#include <algorithm>
#include <set>

#include "cluster/state/replica_sets.h"
#include "tests/simulator/network.h"

namespace cobnut::cluster {
namespace {

using Counts = std::vector<size_t>;

// All machines are seeds under one name. The slots of a gift arrive after kMigrationMs.
class SeededCluster : public Network {
 public:
  static constexpr int64_t kTimeoutMs = 2000, kMigrationMs = 500, kLookMs = 100;

  SeededCluster(size_t machines, int64_t replicas, uint64_t seed = 1)
      : Network(machines, seed, {.node_timeout_ms = kTimeoutMs, .async_backup_count = replicas}) {
    names["seeds"] = {(*this)[0].ip};
    std::vector<Seed> seeds;
    for (size_t i = 0; i < machines; i++)
      seeds.push_back({"seeds", (*this)[i].settings.port, (*this)[i].settings.bus_port});
    for (size_t i = 0; i < machines; i++) (*this)[i].settings.seeds = seeds;
  }

  // Starts the first machines, and gives all slots to one of them.
  void begin(size_t machines) {
    for (size_t i = 0; i < machines; i++) start(i);
    REQUIRE(administer(0, admin_request::AddSlots{{{0, kSlots - 1}}}) == "OK");
  }

  void pass(int64_t ms) {
    for (; ms > 0; ms -= kLookMs) {
      run_for(kLookMs);
      move_slots();
    }
  }

  bool comes_to(const std::function<bool()>& is_met) {
    for (int64_t ms = 0; ms < 60'000 && !is_met(); ms += 5 * kLookMs) pass(5 * kLookMs);
    return is_met();
  }

  // The replica sets come to have these sizes, in descending order, and equal shares of the slots.
  bool comes_to_rest(const Counts& sizes) {
    return comes_to(
        [&] { return !migration_ && replica_set_sizes() == sizes && is_even() && agrees(); });
  }

  // Returns when the node is alone, and ends its process.
  bool has_left(size_t machine) {
    if (!comes_to([&] { return view(machine).nodes.size() == 1; })) return false;
    kill(machine);
    return true;
  }

  std::vector<size_t> with_role(bool is_master) {
    std::vector<size_t> found;
    for (size_t i = 0; i < size(); i++)
      if ((*this)[i].is_alive() && (*this)[i].process.role.is_master == is_master)
        found.push_back(i);
    return found;
  }

  size_t slots_of(size_t machine) {
    return std::ranges::count((*this)[machine].process.slots, SlotState::kServed);
  }

  void set_zones(const std::vector<uint64_t>& zones) {
    for (size_t i = 0; i < zones.size(); i++) (*this)[i].settings.zone = zones[i];
  }

  size_t replicas_in_zone_of_master() {
    size_t count = 0;
    for (const size_t master : with_role(true)) {
      const BusSettings& its = (*this)[master].settings;
      for (const size_t replica : with_role(false))
        count += (*this)[replica].process.role.master_port == its.port &&
                 (*this)[replica].settings.zone == its.zone;
    }
    return count;
  }

  size_t moved_slots = 0, failed_migrations = 0;
  bool migrations_fail = false;

 private:
  struct SlotMigration {
    size_t source, target;
    int64_t ends_ms;
    bool has_arrived = false;
  };

  Counts replica_set_sizes() {
    Counts sizes;
    for (const size_t master : with_role(true))
      sizes.push_back(1 + std::ranges::count_if(with_role(false), [&](size_t replica) {
                        return (*this)[replica].process.role.master_port ==
                               (*this)[master].settings.port;
                      }));
    std::ranges::sort(sizes, std::greater<>());
    return sizes;
  }

  bool is_even() {
    const std::vector<size_t> masters = with_role(true);
    return std::ranges::all_of(masters, [&](size_t master) {
      const size_t percent = slots_of(master) * masters.size() * 100 / kSlots;
      return percent >= 97 && percent <= 102;
    });
  }

  bool agrees() {
    const ClusterView first = view(with_role(true).front());
    for (size_t i = 0; i < size(); i++)
      if ((*this)[i].is_alive() && view(i).nodes.size() != first.nodes.size()) return false;
    return !first.is_down;
  }

  void move_slots() {
    for (size_t source = 0; source < size(); source++) {
      const std::optional<ExportRequest>& slot_export = (*this)[source].process.slot_export;
      if (!slot_export || (migration_ && migration_->source == source)) continue;
      REQUIRE_MESSAGE(!migration_, "two moves run at once");
      size_t target = 0;
      while ((*this)[target].id != slot_export->target) target++;
      migration_ = SlotMigration{source, target, now_ms() + kMigrationMs};
      (*this)[target].process.migrations_active = 1;
    }
    if (migration_ && now_ms() >= migration_->ends_ms) end_migration(*migration_);
  }

  void end_migration(SlotMigration& move) {
    std::optional<ExportRequest>& slot_export = (*this)[move.source].process.slot_export;
    const bool works =
        slot_export && (*this)[move.target].process.migrations_active > 0 && !migrations_fail;
    if (works && !std::exchange(move.has_arrived, true)) {
      using admin_request::MigrateSlots;
      REQUIRE(administer(move.source,
                         MigrateSlots{MigrateSlots::Step::kGive, slot_export->ranges}) == "OK");
      REQUIRE(administer(move.target, MigrateSlots{MigrateSlots::Step::kTake, slot_export->ranges,
                                                   view(move.source).myself().replica_set_id}) ==
              "OK");
      for (const SlotRange& range : slot_export->ranges)
        moved_slots += range.last - range.first + 1;
    }
    if (works && is_owned((*this)[move.source].process.slots[slot_export->ranges[0].first])) return;
    failed_migrations += works ? 0 : 1;
    slot_export.reset();
    (*this)[move.target].process.migrations_active = 0;
    migration_.reset();
  }

  std::optional<SlotMigration> migration_;
};

TEST_CASE("seeds: nodes stay alone until one has slots, and two that have them stay apart") {
  SeededCluster cluster(3, 1);
  for (size_t i = 0; i < 3; i++) cluster.start(i);
  const auto knows_another = [&] {
    return cluster.view(0).nodes.size() + cluster.view(1).nodes.size() > 2;
  };
  CHECK(!cluster.run_until(knows_another, 2500, 50));
  cluster.kill(2);
  for (size_t i = 0; i < 2; i++) cluster.administer(i, admin_request::AddSlots{{{0, kSlots - 1}}});
  CHECK(!cluster.run_until(knows_another, 2500, 50));
}

TEST_CASE("seeds: nodes find each other after all addresses have changed") {
  SeededCluster cluster(3, 0);
  for (size_t i = 0; i < 3; i++) cluster[i].settings.hostname = "node" + std::to_string(i);
  cluster.begin(3);
  REQUIRE(cluster.comes_to_rest({1, 1, 1}));
  for (const bool by_hostnames : {false, true}) {
    cluster.names.clear();
    for (size_t i = 0; i < 3; i++) cluster.kill(i);
    for (size_t i = 0; i < 3; i++) {
      Machine& machine = cluster[i];
      machine.ip = (by_hostnames ? "192.0.2.2" : "192.0.2.1") + std::to_string(i);
      cluster.names[by_hostnames ? machine.settings.hostname : "seeds"].push_back(machine.ip);
      cluster.start(i);
    }
    CHECK(cluster.comes_to([&] { return cluster.has_equal_tables() && cluster.serves(0, 16383); }));
  }
}

TEST_CASE("joining: nodes that come at once fill the replica sets, and no slot moves twice") {
  SeededCluster cluster(7, 2);
  cluster.begin(7);
  CHECK(cluster.comes_to_rest({3, 3, 1}));
  CHECK(cluster.moved_slots == kSlots - cluster.slots_of(0));
}

TEST_CASE("zones: a master and its replica are in different zones, and so are the masters") {
  for (uint64_t seed = 1; seed <= 4; seed++) {
    CAPTURE(seed);
    const size_t zones = 2 + seed % 2;
    SeededCluster cluster(6, 1, seed);
    for (size_t i = 0; i < cluster.size(); i++) cluster[i].settings.zone = 1 + i % zones;
    cluster.begin(6);
    REQUIRE(cluster.comes_to_rest({2, 2, 2}));
    CHECK(cluster.replicas_in_zone_of_master() == 0);
    std::set<uint64_t> of_masters;
    for (const size_t master : cluster.with_role(true))
      of_masters.insert(cluster[master].settings.zone);
    CHECK(of_masters.size() == zones);
  }
}

TEST_CASE(
    "zones: of two replicas, that one leaves for another replica set which adds a zone there") {
  for (const uint64_t zone_of_orphan : {2, 3}) {
    SeededCluster cluster(5, 1);
    cluster.set_zones({1, 2, zone_of_orphan, 1, 3});
    cluster.begin(2);
    REQUIRE(cluster.comes_to_rest({2}));
    for (const size_t machine : {2, 3}) cluster.start(machine);
    REQUIRE(cluster.comes_to_rest({2, 2}));
    cluster.start(4);
    const BusSettings& first = cluster[0].settings;
    cluster.administer(4, admin_request::Meet{cluster[0].ip, first.port, first.bus_port});
    cluster.pass(3000);
    REQUIRE(cluster.administer(4, admin_request::Replicate{cluster[0].id}) == "OK");
    cluster.kill(3);
    REQUIRE(cluster.comes_to_rest({2, 2}));
    cluster.pass(2 * kRefillMs);
    CHECK(cluster.comes_to_rest({2, 2}));
    CHECK(cluster.replicas_in_zone_of_master() == 0);
  }
}

TEST_CASE("zones: replica sets also fill if all nodes share a zone, or if one tells none") {
  for (const uint64_t last_zone : {0, 1}) {
    SeededCluster cluster(4, 1);
    cluster.set_zones({1, 1, 1, last_zone});
    cluster.begin(4);
    CHECK(cluster.comes_to_rest({2, 2}));
  }
}

TEST_CASE("joining: after CLUSTER MEET the operator picks the role") {
  SeededCluster cluster(2, 0);
  cluster.begin(2);
  const BusSettings& first = cluster[0].settings;
  cluster.administer(1, admin_request::Meet{cluster[0].ip, first.port, first.bus_port});
  cluster.pass(5000);
  CHECK(cluster.administer(1, admin_request::Replicate{cluster[0].id}) == "OK");
  cluster.pass(10'000);
  CHECK(cluster.with_role(true) == Counts{0});
}

TEST_CASE("balance: no migration begins while a node is failing, nor soon after one has failed") {
  SeededCluster cluster(4, 0);
  cluster.begin(3);
  REQUIRE(cluster.comes_to_rest({1, 1, 1}));
  for (size_t i = 0; i < 4; i++) cluster[i].settings.requires_full_coverage = false;
  for (size_t i = 0; i < 2; i++) cluster.step(i, cluster[i].settings);
  cluster.kill(2);
  cluster.start(3);
  cluster.pass(8000);
  CHECK(cluster.view(3).nodes.size() == 4);
  CHECK(cluster.slots_of(3) == 0);
  cluster.migrations_fail = true;
  cluster.start(2);
  REQUIRE(cluster.comes_to([&] { return cluster.failed_migrations == 1; }));
  cluster.pass(6000);
  CHECK(cluster.failed_migrations == 3);
  cluster.migrations_fail = false;
  CHECK(cluster.comes_to_rest({1, 1, 1, 1}));
}

TEST_CASE("balance: a master without seeds keeps its slots, and takes those of one that leaves") {
  SeededCluster cluster(2, 0);
  cluster[0].settings.seeds.clear();
  cluster.start(0);
  cluster.start(1);
  cluster.administer(0, admin_request::AddSlots{{{0, kSlots - 2}}});
  cluster.administer(1, admin_request::AddSlots{{{kSlots - 1, kSlots - 1}}});
  CHECK(cluster.administer(0, admin_request::Leave{}).starts_with("ERR No other master"));
  const BusSettings& first = cluster[0].settings;
  cluster.administer(1, admin_request::Meet{cluster[0].ip, first.port, first.bus_port});
  cluster.pass(4000);
  CHECK(cluster.moved_slots == 0);
  CHECK(cluster.administer(1, admin_request::Leave{}) == "OK");
  CHECK(cluster.has_left(1));
  CHECK(cluster.view(0).nodes.size() == 1);
  CHECK(cluster.slots_of(0) == kSlots);
}

TEST_CASE("leaving: four replica sets shrink to three, whichever roles leave") {
  SeededCluster cluster(8, 1);
  cluster.begin(8);
  REQUIRE(cluster.comes_to_rest({2, 2, 2, 2}));
  const auto leaves = [&](size_t machine) {
    return cluster.administer(machine, admin_request::Leave{}) == "OK" && cluster.has_left(machine);
  };
  REQUIRE(leaves(0));
  REQUIRE(cluster.comes_to_rest({3, 2, 2}));
  const size_t moved_slots = cluster.moved_slots;
  REQUIRE(leaves(cluster.with_role(true).back()));  // its replica takes over
  REQUIRE(cluster.comes_to_rest({2, 2, 2}));
  REQUIRE(leaves(cluster.with_role(false).front()));
  CHECK(cluster.comes_to_rest({2, 2, 1}));
  CHECK(cluster.moved_slots == moved_slots);
  CHECK(cluster.view(cluster.with_role(true).front()).nodes.size() == 5);
  cluster.start(0);
  CHECK(cluster.comes_to_rest({2, 2, 2}));
}

TEST_CASE("leaving: two masters leave at once, and stay away") {
  SeededCluster cluster(4, 0);
  cluster.begin(4);
  REQUIRE(cluster.comes_to_rest({1, 1, 1, 1}));
  for (size_t i = 0; i < 2; i++) CHECK(cluster.administer(i, admin_request::Leave{}) == "OK");
  CHECK(cluster.comes_to([&] { return cluster.view(2).nodes.size() == 2; }));
  cluster.pass(3000);
  CHECK(cluster.has_left(0));
  CHECK(cluster.has_left(1));
  CHECK(cluster.comes_to_rest({1, 1}));
}

TEST_CASE("handover: a master that stops lets its replica take over, if its options ask for it") {
  SeededCluster cluster(2, 1);
  cluster.begin(2);
  REQUIRE(cluster.comes_to_rest({2}));
  const auto stops = [&](size_t machine) {
    cluster.step(machine, input::Stop{});
    return cluster.run_until([&] { return cluster[machine].process.may_stop; }, 1000);
  };
  CHECK(stops(0));
  cluster.pass(500);
  CHECK(cluster.serves(1, 0));
  CHECK(!cluster.serves(0, 0));
  cluster[1].settings.seeds.clear();
  cluster.step(1, cluster[1].settings);
  CHECK(stops(1));
  cluster.pass(500);
  CHECK(cluster.serves(1, 0));
}

// Nodes start within seconds of each other on a slow network. While one leaves, another dies.
TEST_CASE("long simulation: 100 clusters form and shrink by themselves" * doctest::skip()) {
  for (uint64_t seed = 1; seed <= 100; seed++) {
    CAPTURE(seed);
    SeededCluster cluster(8, 1, seed);
    cluster.delay_ms_max = 1 + cluster.random_below(50);
    cluster.begin(1);
    for (size_t i = 1; i < cluster.size(); i++) {
      cluster.pass(cluster.random_below(3) * cluster.random_below(1000));
      cluster.start(i);
    }
    REQUIRE(cluster.comes_to_rest({2, 2, 2, 2}));
    const size_t leaver = cluster.with_role(true).at(cluster.random_below(4));
    REQUIRE(cluster.administer(leaver, admin_request::Leave{}) == "OK");
    cluster.pass(cluster.random_below(2000));
    const size_t victim = (leaver + 1 + cluster.random_below(7)) % cluster.size();
    cluster.kill(victim);
    cluster.pass(cluster.random_below(3 * SeededCluster::kTimeoutMs));
    cluster.start(victim);
    REQUIRE(cluster.has_left(leaver));
    REQUIRE(cluster.comes_to_rest({3, 2, 2}));
  }
}

}  // namespace
}  // namespace cobnut::cluster
