// A run of the whole cluster: its start, its clients, and its end.
#include "tests/simulator/world.h"

#include "cluster/nodes_text.h"

namespace cobnut::cluster {

WorldShape WorldShape::of(uint64_t seed) {
  using enum Durability;
  const std::vector<Durability> mixes[] = {
      {kEverysec}, {kNoLog}, {kAlways}, {kNoLog}, {kAlways, kEverysec, kEverysec, kAlways, kNoLog}};
  const std::vector<Durability>& mix = mixes[seed % std::size(mixes)];
  switch (seed % 16) {
    case 0:
      return {4, 0, 1, 0, seed % 3 == 0, {kAlways}};  // the disk stands in for backups
    case 1:
      return {5, 5,     0,
              1, false, mix};  // two replica sets can be cut off, and the others still elect
    case 2:
      return {3, 6, 1, 2, seed % 3 == 0, mix};
    case 3:
    case 4:
      return {4, 4, 1, 1, true, mix};
    case 5:
    case 6:
    case 7:
      return {3, 4, 1, 1, seed % 3 == 0, mix};  // one replica to spare
    default:
      return {3, 3, 2, 1, seed % 3 != 0, mix};
  }
}

WorldShape WorldShape::with_store(uint64_t seed) {
  WorldShape shape = of(seed);
  if (seed % 16 == 8 || seed % 16 == 9)
    shape = {3, 3, 0, 0, false, {Durability::kAlways}, true, true};
  shape.has_store = true;
  return shape;
}

// A pause that is shorter than the lease, as with the default options, needs a short timeout. Where
// the disk stands in for backups, an emptied master that has become a replica must not take over.
World::World(const WorldShape& shape, uint64_t seed, Safeguard left_out, WorldCounts& counts)
    : Network(
          shape.masters + shape.replicas + shape.spares, seed,
          {.node_timeout_ms = kTimeoutMs,
           .manual_failover_timeout_ms = shape.loses_writes ? kTimeoutMs / 4 : kTimeoutMs,
           .backup_count = shape.backup_count,
           .replica_no_failover = shape.has_store && shape.backup_count == 0 && !shape.loses_writes,
           .left_out = left_out},
          shape.durabilities),
      shape_(shape),
      counts_(counts),
      fates_(size()) {
  migration_settings = {.silence_ms = 2 * kTimeoutMs, .closed_ms = kTimeoutMs};
  if (shape.has_store) database = std::make_unique<SimulatedDatabase>(static_cast<Network&>(*this));
  clients_.judge().expects_losses = shape.loses_writes;
  names["seeds"] = {(*this)[0].ip};
  for (size_t i = 0; i < size() && shape.has_seeds; i++) {
    for (const size_t seed_machine : {0, 1, 2}) {
      const BusSettings& of_seed = (*this)[seed_machine].settings;
      (*this)[i].settings.seeds.push_back({"seeds", of_seed.port, of_seed.bus_port});
    }
  }
}

// Half of the clusters have been upgraded, so their replica sets have no record of their slots.
void World::form() {
  const size_t members = shape_.masters + shape_.replicas;
  start_cluster(members, shape_.masters, true);
  run_until(
      [&] {
        for (size_t i = 0; i < members; i++) {
          const Machine::Process& process = (*this)[i].process;
          if (process.serve.is_down || !process.backups.is_whole) return false;
        }
        return true;
      },
      10 * kTimeoutMs, 50);
  const bool has_records = chance(2);
  for (size_t i = 0; i < shape_.masters && has_records; i++) {
    const std::vector<SlotRange> ranges = view(i).myself().slots;
    administer(i, admin_request::MigrateSlots{admin_request::MigrateSlots::Step::kTake, ranges});
  }
  serves_all_keys();
}

std::string World::run() {
  form();
  for (int64_t episodes = 2 + random_below(3); episodes > 0; episodes--) {
    shape_.has_store ? store_episode() : episode();
    pass(random_below(chance(2) ? kTimeoutMs / 10 : 2 * kTimeoutMs));
  }
  on_migration_step = nullptr;
  delay_ms_max = save_ms = 2;
  pass(faults_end_ms_ - now_ms());
  say(0, "All faults have ended");
  const bool rests = pass_until([this] { return is_at_rest(); }, 60 * kTimeoutMs);
  const bool serves = serves_all_keys();
  counts_.replies += clients_.judge().replies();
  counts_.elections += winners.size();
  counts_.simulated_ms += now_ms();
  std::string of_rows = shape_.has_store ? judge_rows() : "";
  if (!serves || !rests || !of_rows.empty()) show_tables();
  if (!of_rows.empty()) return of_rows;
  if (!clients_.judge().verdict().empty()) return clients_.judge().verdict();
  if (!serves) return "the cluster does not serve again";
  return rests ? "" : "a slot migration, a stop or a leave never ends";
}

void World::pass(int64_t ms) {
  constexpr int64_t kStepMs = 30, kHotKeys = 4;
  for (const int64_t end_ms = now_ms() + ms; now_ms() < end_ms;) {
    run_for(std::min(end_ms - now_ms(), 1 + random_below(kStepMs)));
    const size_t key = chance(2) ? hot_key_ + random_below(kHotKeys) : random_below(kSimulatedKeys);
    clients_.request(key % kSimulatedKeys, !chance(2));
    reshard_.advance();
    if (shape_.has_store) tend_store();
    tend_machines();
  }
}

bool World::pass_until(const std::function<bool()>& is_met, int64_t limit_ms) {
  for (const int64_t end_ms = now_ms() + limit_ms; !is_met(); pass(kTimeoutMs / 10))
    if (now_ms() >= end_ms || !clients_.judge().verdict().empty()) return false;
  return true;
}

// Does what a supervisor does, and ends the process of a node that has left.
void World::tend_machines() {
  for (size_t i = 0; i < size(); i++) {
    Machine& machine = (*this)[i];
    Fate& fate = fates_[i];
    if (now_ms() >= fate.starts_ms) {
      fate.starts_ms = kForever;
      say(i, "Starts");
      start(i);
    }
    if (!is_running(i)) continue;
    const Roster* const roster = machine.copy->newest().roster.get();
    fate.has_had_backup |= roster != nullptr && roster->lists.front().backups() > 0;
    if (fate.leaves && !fate.returns && cached_view(i)->nodes.size() == 1) {
      counts_.leaves++;
      kill(i, Death::kWipedData);
      machine.disk.clear();
      fate = {};
    } else if (fate.stops && machine.process.may_stop) {
      const bool has_no_file = machine.copy->durability() == Durability::kNoLog &&
                               (fate.stops_without_save || bears_loss_of(i));
      end_process(i, has_no_file ? Death::kWipedData : Death::kShutdown);
    }
  }
}

// The manual says to forget such a node when its replica set has got over the loss.
void World::forget_lost_nodes() {
  std::erase_if(lost_ids_, [this](const std::string& id) {
    for (size_t i = 0; i < size(); i++) {
      if (!(*this)[i].is_alive()) continue;
      const ClusterView& table = *cached_view(i);
      const NodeView* const node = table.find(id);
      const Roster* const roster = (*this)[i].copy->newest().roster.get();
      if (is_paused(i) || table.myself().master_id == id ||
          (node != nullptr && !node->slots.empty()) ||
          (is_master(i) && roster != nullptr && contains(roster->copies(), NodeId(id))))
        return false;
    }
    for (size_t i = 0; i < size(); i++)
      if ((*this)[i].is_alive()) administer(i, admin_request::Forget{id});
    return true;
  });
}

// The operator follows the advice in the log of a source whose target replica set has ended.
void World::take_back_slots() {
  const auto exists = [this](const std::string& replica_set) {
    for (size_t i = 0; i < size(); i++)
      if ((*this)[i].is_alive() && replica_set_of(cached_view(i)->myself()) == replica_set)
        return true;
    return false;
  };
  for (size_t i = 0; i < size(); i++) {
    if (!(*this)[i].is_alive() || is_paused(i)) continue;
    for (const auto& [name, record] : (*this)[i].copy->newest().records->migrations) {
      if (record.kind == MigrationRecord::Kind::kGiven && !exists(record.peer_replica_set))
        (*this)[i].process.slot_migrator->migrations().status().cancel_exports();
    }
  }
}

bool World::is_at_rest() {
  const auto restarts = [](const Fate& fate) { return fate.starts_ms != kForever || fate.stops; };
  if (std::ranges::any_of(fates_, restarts)) return false;
  forget_lost_nodes();
  take_back_slots();
  for (size_t i = 0; i < size(); i++) {
    if (!(*this)[i].is_alive()) continue;
    const SimulatedRecords& records = *(*this)[i].copy->newest().records;
    if (fates_[i].leaves || (is_master(i) && !records.migrations.empty())) return false;
  }
  return reshard_.is_idle();
}

bool World::comes_to_rest() {
  pass(faults_end_ms_ - now_ms());
  return pass_until([this] { return is_at_rest(); }, 10 * kTimeoutMs) && serves_all_keys();
}

bool World::serves_all_keys() {
  clients_.forget_writes();
  return pass_until(
      [this] {
        for (size_t key = 0; key < kSimulatedKeys; key++)
          if (!clients_.written()[key]) clients_.request(key, true);
        return clients_.written().all();
      },
      30 * kTimeoutMs);
}

void World::show_tables() {
  for (size_t i = 0; i < size(); i++) {
    if (!(*this)[i].is_alive()) continue;
    const SimulatedRecords& records = *(*this)[i].copy->newest().records;
    std::string text = write_nodes_conf(view(i));
    if (records.slots != nullptr) text += write_slot_record(*records.slots) + "\n";
    for (const auto& [name, record] : records.migrations) text += value_of(record) + "\n";
    for (const std::string& id : (*this)[i].process.backups.waits_for) text += "Waits for " + id;
    say(i, "\n" + text);
  }
}

}  // namespace cobnut::cluster
