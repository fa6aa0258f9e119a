// Whole clusters with backups. SIMULATION_SEED=n repeats one run of the long case, which runs only
// with --no-skip.
#include <doctest/doctest.h>

#include <cstdio>
#include <cstdlib>

#include "base/numbers.h"
#include "tests/simulator/trouble.h"

namespace cobnut::cluster {
namespace {

using How = admin_request::Failover::How;
constexpr int64_t kSecondMs = 1000;

// Unless replicas are spread, they all belong to machine 0, and the other masters are only
// witnesses.
class BackedCluster : public SimulatedCluster {
 public:
  BackedCluster(size_t masters, size_t replicas, BusSettings settings,
                const std::vector<Durability>& durabilities = {Durability::kEverysec},
                uint64_t seed = 1, bool spreads_replicas = false)
      : SimulatedCluster(masters + replicas, masters, seed, timed(std::move(settings)),
                         durabilities, spreads_replicas) {
    REQUIRE(becomes_safe());
  }

  // All machines are whole, and all that live are on the rosters.
  bool becomes_safe() {
    return run_until([this] { return is_safe(); }, 30 * kSecondMs, 50);
  }
  const Ledger& ledger(size_t set = 0) { return ledgers[first_slot(set)]; }
  bool answers_within(int64_t ms, size_t set = 0) {
    run_for(50);  // replies that were about to leave
    const uint64_t before = ledger(set).answers();
    return run_until([&] { return ledger(set).answers() > before; }, ms - 50);
  }
  // This machine answers writes, and has all that were ever answered.
  bool leads_without_loss(size_t machine, int64_t within_ms = 10 * kSecondMs) {
    return run_until([&] { return serves(machine, 0); }, within_ms) && answers_within(within_ms) &&
           serves(machine, 0) && ledger().is_in((*this)[machine].copy->log()) && losses() == 0;
  }
  bool may_stop(size_t machine) { return (*this)[machine].process.may_stop; }
  uint64_t losses() const {
    uint64_t all = 0;
    for (const auto& [slot, each] : ledgers) all += each.losses();
    return all;
  }
  template <typename Change>
  void change_settings(Change change) {
    for (size_t i = 0; i < size(); i++) {
      change((*this)[i].settings);
      const Machine& machine = (*this)[i];
      if (machine.is_alive()) step(i, machine.settings);
    }
  }
  void set_backup_count(int64_t count) {
    change_settings([count](BusSettings& settings) { settings.backup_count = count; });
  }
  void set_node_timeout(int64_t ms) {
    change_settings([ms](BusSettings& settings) { settings.node_timeout_ms = ms; });
  }

  // Whether each list that names the victim has a backup to spare.
  bool bears_loss_of(size_t victim) {
    const NodeId id((*this)[victim].id);
    for (size_t i = 0; i < size(); i++) {
      const Roster* const roster = (*this)[i].copy->newest().roster.get();
      if (roster == nullptr) continue;
      for (const CopyList& list : roster->lists)
        if (contains(list.copies, id) && hurt_others(list, victim) >= list.backups()) return false;
    }
    return true;
  }

 private:
  static BusSettings timed(BusSettings settings) {
    settings.node_timeout_ms = kTimeoutMs;
    return settings;
  }

  bool is_safe() {
    for (size_t i = 0; i < size(); i++) {
      const Machine& machine = (*this)[i];
      if (!machine.is_alive() || machine.settings.backup_count == 0) continue;
      const Roster* const roster = machine.copy->newest().roster.get();
      if (roster == nullptr || roster->lists.size() != 1 ||
          !contains(roster->lists[0].copies, NodeId(machine.id)) ||
          roster->lists[0].backup_count != static_cast<size_t>(machine.settings.backup_count))
        return false;
      const BackupStats& info = machine.process.backups;
      if (!info.is_whole || (machine.process.role.is_master && !info.is_settled)) return false;
    }
    return serves_all();
  }

  size_t hurt_others(const CopyList& list, size_t victim) {
    size_t hurt = 0;
    for (size_t i = 0; i < size(); i++) {
      const Machine& machine = (*this)[i];
      const bool is_whole = machine.is_alive() && machine.process.backups.is_whole &&
                            machine.copy->newest().roster != nullptr;
      hurt += i != victim && !is_whole && contains(list.copies, NodeId(machine.id)) ? 1 : 0;
    }
    return hurt;
  }
};

// ---- random faults

struct BackupTotals {
  uint64_t answers = 0, losses = 0, elections = 0, crashes = 0;
};

// A death that hurts no copy may come at any time.
void kill_within_bounds(BackedCluster& cluster, size_t victim, BackupTotals& totals) {
  auto death = static_cast<Death>(cluster.random_below(3));
  const bool hurts = death == Death::kWipedData || cluster[victim].copy->is_hurt_by_crash();
  if (hurts && !cluster.bears_loss_of(victim)) death = Death::kShutdown;
  totals.crashes += death == Death::kShutdown ? 0 : 1;
  cluster.say(victim, "Death " + std::to_string(static_cast<int>(death)));
  cluster.kill(victim, death);
}

void run_backed(uint64_t seed, int64_t backup_count, int faults, BackupTotals& totals) {
  CAPTURE(seed);
  CAPTURE(backup_count);
  using enum Durability;
  const std::vector<Durability> mixes[] = {
      {kEverysec}, {kAlways}, {kNoLog}, {kAlways, kEverysec, kEverysec, kAlways, kNoLog}};
  // One or two masters are too few to be witnesses.
  constexpr size_t kMasters[] = {3, 3, 3, 3, 4, 3, 2, 3, 3, 1, 3};
  const size_t masters = kMasters[seed % std::size(kMasters)];
  const size_t replicas = std::max<int64_t>(backup_count, 1) + (seed % 3 == 0 ? 1 : 0);
  const bool spreads = seed % 13 == 0;
  BackedCluster cluster(masters, spreads ? masters * replicas : replicas,
                        {.backup_count = backup_count, .allows_replica_migration = spreads},
                        mixes[seed % 4], seed, spreads);
  for (int fault = 1; fault <= faults; fault++) {
    // Most faults hit copies of replica set 0, and many come before it has got over the last one.
    size_t victim = cluster.random_below(cluster.size());
    if (victim < masters && cluster.random_below(3) != 0) victim = 0;
    if (backup_count > 0 && cluster.random_below(10) == 0)
      cluster.set_backup_count(1 + cluster.random_below(2));
    for (size_t i = 0; i < cluster.size(); i++)
      cluster[i].has_broken_disk = i == victim && fault < faults && cluster.random_below(10) == 0;
    const auto kill = [&] { kill_within_bounds(cluster, victim, totals); };
    if (cluster[victim].is_alive() && cluster.random_below(4) == 0) kill();
    make_trouble(cluster, victim, kill);
    cluster.run_for(cluster.random_below(cluster.random_below(3) == 0 ? 100 : 2 * kSecondMs));
    for (size_t i = 0; i < cluster.size(); i++)
      if (!cluster[i].is_alive() && (fault == faults || cluster.random_below(3) == 0))
        cluster.start(i);
  }
  // With witnesses the replica set also goes on if a copy never returns.
  cluster.run_for(cluster.random_below(kSecondMs));
  const size_t victim = cluster.random_below(cluster.size());
  if (backup_count > 0 && masters > 2 && cluster.bears_loss_of(victim)) {
    cluster.say(victim, "Death for ever");
    cluster.kill(victim);
  }
  cluster.run_for(4 * kSecondMs);  // all pauses and cuts end
  CHECK(cluster.becomes_safe());
  for (size_t set = 0; set < masters; set++) {
    CHECK(cluster.answers_within(10 * kSecondMs, set));
    totals.answers += cluster.ledger(set).answers();
  }
  if (backup_count > 0) CHECK(cluster.losses() == 0);
  totals.losses += cluster.losses();
  totals.elections += cluster.winners.size();
}

TEST_CASE("backups: random faults lose no answered write") {
  BackupTotals totals;
  for (uint64_t seed = 1; seed <= 4; seed++) run_backed(seed, seed <= 2 ? 2 : 1, 15, totals);
  CHECK(totals.elections > 0);
  CHECK(totals.crashes > 0);
}

TEST_CASE("backups: without them the same faults lose answered writes") {
  BackupTotals totals;
  for (uint64_t seed = 1; seed <= 10 && totals.losses == 0; seed++) run_backed(seed, 0, 15, totals);
  CHECK(totals.losses > 0);
}

TEST_CASE("long simulation: 1000 clusters with backups and random faults" * doctest::skip()) {
  const char* chosen = std::getenv("SIMULATION_SEED");
  const std::optional<uint64_t> only = parse_uint(chosen != nullptr ? chosen : "");
  BackupTotals totals;
  for (uint64_t seed = only.value_or(1); seed <= only.value_or(1000); seed++)
    run_backed(seed, seed % 7 < 4 ? 1 : 2, 40, totals);
  std::printf("%lu answered writes, %lu crashes, %lu elections, %lu losses\n", totals.answers,
              totals.crashes, totals.elections, totals.losses);
}

// ---- one story each

TEST_CASE("backups: a pair goes on alone, and its replica comes back and can take over") {
  BackedCluster cluster(3, 1, {.backup_count = 1});
  cluster.kill(3);
  CHECK_FALSE(cluster.answers_within(kSecondMs / 2));
  CHECK(cluster.answers_within(5 * kSecondMs / 2));
  CHECK(cluster[0].process.backups.backups_missing == 1);
  cluster.start(3);
  REQUIRE(cluster.becomes_safe());
  cluster.kill(0, Death::kWipedData);
  CHECK(cluster.leads_without_loss(3));
}

TEST_CASE("backups: no reply waits for a backup or an old master that stops gracefully") {
  for (const auto& [stops, stays] : {std::pair(3, 0), std::pair(0, 3)}) {
    BackedCluster cluster(3, 1, {.backup_count = 1});
    cluster.step(stops, input::Stop{});
    while (!cluster.may_stop(stops)) REQUIRE(cluster.answers_within(kSecondMs / 2));
    cluster.kill(stops, Death::kShutdown);
    CHECK(cluster.leads_without_loss(stays, kSecondMs / 4));
    cluster.start(stops);
    CHECK(cluster.becomes_safe());
  }
}

TEST_CASE("backups: if a pair stops together, either copy can lead alone") {
  for (const auto& [first, second] : {std::pair(3, 0), std::pair(0, 3)}) {
    for (const size_t returns : {0, 3}) {
      BackedCluster cluster(3, 1, {.backup_count = 1});
      cluster.set_node_timeout(3 * kSecondMs);  // the last to stop waits a second for the other
      cluster.step(first, input::Stop{});
      cluster.run_for(kSecondMs / 2);
      cluster.step(second, input::Stop{});
      for (const size_t machine : {first, second}) {
        REQUIRE(cluster.run_until([&] { return cluster.may_stop(machine); }, 2 * kSecondMs));
        cluster.kill(machine, Death::kShutdown);
      }
      cluster.start(returns);
      CHECK(cluster.leads_without_loss(returns));
    }
  }
}

TEST_CASE("backups: a backup stops although its master does not answer") {
  BackedCluster cluster(3, 1, {.backup_count = 1});
  cluster.step(3, input::Stop{});
  cluster.run_for(kSecondMs / 2);
  cluster.pause(0, 20 * kSecondMs);
  CHECK(cluster.run_until([&] { return cluster.may_stop(3); }, 2 * kSecondMs));
}

// Machine 3 was dropped and lacks answered writes. It lives, and its master is dead.
void strand_replica(BackedCluster& cluster) {
  cluster.kill(3, Death::kShutdown);
  REQUIRE(cluster.answers_within(3 * kSecondMs));
  cluster.kill(0, Death::kShutdown);
  cluster.start(3);
}

TEST_CASE("backups: a replica that was dropped does not take over") {
  BackedCluster cluster(3, 1, {.backup_count = 1});
  strand_replica(cluster);
  CHECK_FALSE(cluster.answers_within(8 * kSecondMs));
  CHECK(cluster[3].process.backups.waits_for == std::vector{cluster[0].id});
  cluster.start(0);
  CHECK(cluster.leads_without_loss(0));
  CHECK(cluster.becomes_safe());
}

TEST_CASE("backups: FORCE and TAKEOVER make a dropped replica lead, and lose writes") {
  for (const How how : {How::kForce, How::kTakeover}) {
    BackedCluster cluster(3, 1, {.backup_count = 1});
    strand_replica(cluster);
    cluster.run_for(3 * kSecondMs);
    CHECK(cluster.administer(3, admin_request::Failover{how}) == "OK");
    CHECK(cluster.answers_within(3 * kSecondMs));
    CHECK(cluster.losses() == 1);
    cluster.start(0);
    CHECK(cluster.becomes_safe());
    CHECK(cluster.serves(3, 0));
    CHECK(cluster.losses() == 1);
  }
}

TEST_CASE("backups: after failover-after a dropped replica stops waiting") {
  BackedCluster cluster(3, 1, {.backup_count = 1, .failover_after_ms = 5 * kSecondMs});
  strand_replica(cluster);
  CHECK_FALSE(cluster.answers_within(5 * kSecondMs));
  CHECK(cluster.answers_within(5 * kSecondMs));
  CHECK(cluster.serves(3, 0));
  CHECK(cluster.losses() == 1);
}

TEST_CASE("backups: CLUSTER FAILOVER loses nothing, there and back") {
  BackedCluster cluster(3, 2, {.backup_count = 1});
  for (const size_t heir : {3, 4, 0}) {
    CHECK(cluster.administer(heir, admin_request::Failover{How::kAgreed}) == "OK");
    CHECK(cluster.leads_without_loss(heir, kSecondMs));
    REQUIRE(cluster.becomes_safe());
  }
}

TEST_CASE("backups: the old master does not undo a CLUSTER FAILOVER whose winner is slow") {
  for (const bool dies : {false, true}) {
    CAPTURE(dies);
    BackedCluster cluster(3, 1, {.backup_count = 1});
    cluster.set_node_timeout(4 * kSecondMs);
    CHECK(cluster.administer(3, admin_request::Failover{How::kAgreed}) == "OK");
    REQUIRE(cluster.run_until([&] { return cluster[0].voted_epoch != 0; }, kSecondMs, 1));
    if (dies) {
      cluster.kill(3);
    } else {
      for (const size_t master : {0, 1, 2}) cluster.cut(3, master, 1500, Port::kBus);
    }
    cluster.run_for(10 * kSecondMs);
    CHECK(cluster.leads_without_loss(dies ? 0 : 3));
  }
}

TEST_CASE("backups: all nodes restart") {
  for (const auto& [durability, death] : {std::pair(Durability::kNoLog, Death::kShutdown),
                                          std::pair(Durability::kAlways, Death::kCrash),
                                          std::pair(Durability::kEverysec, Death::kCrash),
                                          std::pair(Durability::kNoLog, Death::kCrash)}) {
    BackedCluster cluster(3, 1, {.backup_count = 1}, {durability});
    cluster.run_for(kSecondMs);
    for (size_t i = 0; i < cluster.size(); i++) cluster.kill(i, death);
    for (size_t i = 0; i < cluster.size(); i++) cluster.start(i);
    for (size_t set = 0; set < 3; set++) CHECK(cluster.answers_within(10 * kSecondMs, set));
    CHECK(cluster.becomes_safe());
    if (durability == Durability::kAlways || death == Death::kShutdown)
      CHECK(cluster.losses() == 0);
  }
}

TEST_CASE("backups: FORGET ends the wait for a copy that never returns") {
  BackedCluster cluster(3, 2, {.backup_count = 1});
  cluster.kill(4);
  cluster.kill(0);
  CHECK_FALSE(cluster.answers_within(5 * kSecondMs));
  CHECK(cluster[3].process.backups.waits_for.size() == 2);
  CHECK(cluster.administer(3, admin_request::Forget{cluster[4].id}) == "OK");
  CHECK(cluster.answers_within(5 * kSecondMs));
  CHECK(cluster.serves(3, 0));
}

TEST_CASE("backups: a master that returns empty waits for a successor that it has never heard") {
  constexpr size_t kNewcomer = 7;
  for (uint64_t seed = 1; seed <= 4; seed++) {
    CAPTURE(seed);
    BackedCluster cluster(3, 5, {.backup_count = 1}, {Durability::kEverysec}, seed, true);
    cluster.kill(0, Death::kWipedData);
    REQUIRE(cluster.run_until([&] { return cluster.serves_all(); }, 10 * kSecondMs));
    const Machine& heir = cluster[cluster.serves(3, 0) ? 3 : 6];
    REQUIRE(cluster.administer(kNewcomer, admin_request::Reset{true}) == "OK");
    cluster.administer(kNewcomer,
                       admin_request::Meet{heir.ip, heir.settings.port, heir.settings.bus_port});
    cluster.run_for(3 * kSecondMs);
    REQUIRE(cluster.administer(kNewcomer, admin_request::Replicate{heir.id}) == "OK");
    cluster.run_for(3 * kSecondMs);
    cluster.administer(kNewcomer, admin_request::Failover{How::kAgreed});
    REQUIRE(cluster.leads_without_loss(kNewcomer));
    cluster.cut(kNewcomer, 0, kSecondMs / 2);
    cluster.start(0);
    const auto starts_over = [&] {
      const Roster* const roster = cluster[0].copy->newest().roster.get();
      return roster != nullptr && roster->master == NodeId(cluster[0].id);
    };
    CHECK_FALSE(cluster.run_until(starts_over, 3 * kSecondMs, 1));
    CHECK(cluster.leads_without_loss(kNewcomer));
  }
}

TEST_CASE("backups: backup-count rises and falls at run time") {
  BackedCluster cluster(3, 2, {});
  for (const int64_t count : {1, 2, 0}) {
    cluster.set_backup_count(count);
    CHECK(cluster.becomes_safe());
    CHECK(cluster.answers_within(kSecondMs));
  }
  cluster.run_for(kSecondMs);
  cluster.pause(3, kSecondMs);
  cluster.pause(4, kSecondMs);
  CHECK(cluster.answers_within(kSecondMs / 5));  // it waits for nobody
  cluster.set_backup_count(2);
  REQUIRE(cluster.becomes_safe());
  cluster.kill(0, Death::kWipedData);
  cluster.kill(3, Death::kWipedData);
  CHECK(cluster.leads_without_loss(4));
}

TEST_CASE("backups: without witnesses a copy is dropped only while enough others live") {
  BackedCluster cluster(1, 2, {.backup_count = 1});
  cluster.kill(2);
  cluster.run_for(3 * kSecondMs);
  CHECK(cluster.answers_within(kSecondMs));
  cluster.kill(1);
  CHECK_FALSE(cluster.answers_within(5 * kSecondMs));
  cluster.start(1);
  CHECK(cluster.leads_without_loss(0));
}

}  // namespace
}  // namespace cobnut::cluster
