// A whole cluster with a store: its routine, and the episodes that only such clusters play.
#include "tests/simulator/world.h"

namespace cobnut::cluster {

// ---- the routine

void World::tend_store() {
  database->advance();
  for (size_t i = 0; i < size(); i++) {
    if (!is_running(i) || !is_master(i)) continue;
    (*this)[i].process.writer->step();
    if (!(*this)[i].process.is_writable(now_ms())) continue;
    if (chance(8)) decide_entries(i);
    const size_t key = (hot_key_ + random_below(chance(2) ? 4 : kSimulatedKeys)) % kSimulatedKeys;
    if (is_stored(key) && chance(4)) evict(i, key);
  }
}

void World::evict(size_t machine, size_t key) {
  SimulatedCopy& copy = *(*this)[machine].copy;
  if (copy.newest().keys[key] != 0) copy.set_key(key, 0);
}

// The operator compares each entry that is set aside with its row, and sends or drops it.
void World::decide_entries(size_t machine) {
  Machine& master = (*this)[machine];
  const std::shared_ptr<const SimulatedOutbox> outbox = master.copy->newest().outbox;
  for (const auto& [key, entry] : *outbox) {
    const bool is_here = master.process.slots[slot_of_key(key)] != SlotState::kElsewhere;
    if (!entry.is_aside || (is_here && !master.process.writer->has_fenced())) continue;
    if (is_here && clients_.judge().is_prefix(database->row(key), entry.value)) {
      master.copy->write_row(key, entry.value);
    } else {
      evict(machine, key);
      master.copy->remove_entry(key);
    }
  }
}

// No client sends a request meanwhile.
bool World::empties_outboxes() {
  const auto has_entries = [](const Machine& machine) {
    return machine.is_alive() && machine.process.role.is_master &&
           !machine.copy->newest().outbox->empty();
  };
  for (const int64_t end_ms = now_ms() + 30 * kTimeoutMs; now_ms() < end_ms;) {
    run_for(kTimeoutMs / 50);
    tend_store();
    tend_machines();
    bool is_done = true;
    for (size_t i = 0; i < size(); i++) is_done &= !has_entries((*this)[i]);
    if (is_done) return true;
  }
  return false;
}

std::string World::judge_rows() {
  const bool is_empty = empties_outboxes();
  counts_.rows += database->rows_written();
  counts_.fenced_batches += database->batches_fenced();
  for (size_t key = 0; key < kSimulatedKeys; key++) {
    if (is_stored(key) && clients_.judge().goes_back(database->history(key)))
      return "key " + std::to_string(key) + ": its row has gone back";
  }
  if (!clients_.judge().verdict().empty()) return clients_.judge().verdict();
  if (!is_empty) return "an outbox is never sent";
  for (size_t key = 0; key < kSimulatedKeys; key++) {
    const Judge& judge = clients_.judge();
    if (is_stored(key) && !judge.is_prefix(judge.acknowledged(key), database->row(key)))
      return "key " + std::to_string(key) + ": its row lacks an acknowledged write";
  }
  return {};
}

void World::strike_session(size_t machine) {
  if (chance(3)) return database->end_sessions(machine);
  chance(2) ? database->cut(machine, fault_ms()) : database->stall(machine, fault_ms());
}

void World::take_snapshot(size_t machine) {
  if (is_running(machine)) (*this)[machine].copy->take_snapshot(replica_set_of(*this, machine));
}

// ---- episodes

void World::store_episode() {
  for (size_t i = 0; i < size(); i++)
    if (chance(2)) take_snapshot(i);
  if (shape_.loses_writes) {
    if (comes_to_rest()) chance(2) ? cut_off_during_failover() : hand_on_after_failover();
    return;
  }
  if (chance(2)) return episode();
  if (shape_.backup_count == 0) return restore_after_migration();
  const int64_t kind = random_below(4);
  if (kind == 0) return leave_and_return();
  if (kind == 1) return reset_during_migration();
  kind == 2 ? hand_on_unsent_key() : hand_on_after_failover();
}

// Clients prefer a slot of this master from now on.
bool World::heat_slot_of(size_t master) {
  const std::vector<SlotState>& states = (*this)[master].process.slots;
  if (std::ranges::count(states, SlotState::kServed) < 2) return false;
  for (size_t key = random_below(kSimulatedKeys), tries = 0; tries < kSimulatedKeys; tries++) {
    hot_key_ = (key + tries) % kSimulatedKeys / 2 * 2;
    if (states[slot_of_key(hot_key_)] == SlotState::kServed) return true;
  }
  return false;
}

void World::move_hot_slot(size_t source, size_t target) {
  const uint16_t slot = slot_of_key(hot_key_);
  if (!is_running(source) || !is_running(target) || cached_view(source)->myself().slots.empty() ||
      std::ranges::count((*this)[source].process.slots, SlotState::kServed) < 2)
    return;
  say(source, "MIGRATESLOTS " + std::to_string(slot) + " to #" + std::to_string(target));
  if ((*this)[source].process.slot_migrator->start({{{slot, slot}}, (*this)[target].id}))
    counts_.atomic_migrations++;
}

// The node counts as a copy that has lost its data. After a hard reset its id never returns.
bool World::reset(size_t replica) {
  if (had_stranger_ || leaves_ > 0 || !is_running(replica) || is_master(replica) ||
      !bears_loss_of(replica))
    return false;
  const bool is_hard = chance(2);
  if (is_hard) lost_ids_.push_back((*this)[replica].id);
  had_stranger_ = true;
  reset_machine_ = replica;
  counts_.resets++;
  say(replica, is_hard ? "CLUSTER RESET HARD" : "CLUSTER RESET");
  administer(replica, admin_request::Reset{is_hard});
  return true;
}

// Without seeds the operator adds the node. It becomes a replica, or gets a slot as it is.
void World::come_back(size_t machine) {
  pass(random_below(2 * kTimeoutMs));
  const std::optional<size_t> host = pick([&](size_t i) {
    return i != machine && (*this)[i].process.slots[slot_of_key(hot_key_)] == SlotState::kServed;
  });
  if (!host || !is_running(machine)) return;
  say(machine, "Returns");
  counts_.returns++;
  const Machine& met = (*this)[*host];
  administer(machine, admin_request::Meet{met.ip, met.settings.port, met.settings.bus_port});
  pass(kTimeoutMs + random_below(kTimeoutMs));
  if (shape_.has_seeds || !is_running(machine)) return;
  if (chance(4)) return static_cast<void>(administer(machine, admin_request::Replicate{met.id}));
  move_hot_slot(*host, machine);
  pass(random_below(kTimeoutMs));
}

// The replica goes while its outbox has entries.
void World::leave_and_return() {
  const std::optional<size_t> master = pick_voter();
  const std::optional<size_t> replica = master ? pick_mate(*master) : std::nullopt;
  if (!replica || is_master(*replica) || had_stranger_ || leaves_ > 0 || !heat_slot_of(*master))
    return;
  database->stall(*master, fault_ms());
  pass(kTimeoutMs / 3);
  if (chance(2)) return reset(*replica) ? come_back(*replica) : void();
  if (!is_running(*replica) || is_master(*replica) ||
      administer(*replica, admin_request::Leave{}) != "OK")
    return;
  say(*replica, "CLUSTER LEAVE");
  leaves_++;
  Fate& fate = fates_[*replica];
  fate.leaves = fate.returns = true;
  const auto is_alone = [&] {
    return is_running(*replica) && cached_view(*replica)->nodes.size() == 1;
  };
  const bool has_left = pass_until(is_alone, 5 * kTimeoutMs);
  fate.returns = false;
  if (!has_left) return;
  fate.leaves = false;
  counts_.leaves++;
  come_back(*replica);
}

// A replica of the target is reset while its data say that the slots were taken.
void World::reset_during_migration() {
  const auto pair = pick_source_and_target();
  const std::optional<size_t> replica = pair ? pick_mate(pair->second) : std::nullopt;
  if (!replica || !heat_slot_of(pair->first)) return;
  move_hot_slot(pair->first, pair->second);
  if (run_until([&] { return has_taken_record(*replica); }, kTimeoutMs / 4, 1) && reset(*replica))
    come_back(*replica);
}

bool World::has_taken_record(size_t machine) {
  return std::ranges::any_of(
      (*this)[machine].copy->newest().records->migrations,
      [](const auto& named) { return named.second.kind == MigrationRecord::Kind::kTaken; });
}

// The source's backups miss that the last entry of a migrating slot is sent. Then the source dies.
void World::hand_on_unsent_key() {
  const auto pair = pick_source_and_target();
  if (!pair || !reshard_.is_idle() || !heat_slot_of(pair->first)) return;
  const auto [source, target] = *pair;
  const size_t key = hot_key_ + 1;
  const int64_t away_ms = kTimeoutMs / 2 + random_below(kTimeoutMs / 5);
  database->cut(source, away_ms);
  clients_.request(key, true);
  counts_.reshards++;
  reshard_.begin(key, source, target);
  pass(away_ms - kTimeoutMs / 10);
  if (!is_running(source) || !is_master(source)) return;
  if ((*this)[source].process.is_writable(now_ms())) evict(source, key);
  run_for(random_below(kTimeoutMs / 20));
  cut_replication(source, 3 * kTimeoutMs);
  for (int64_t left_ms = random_below(kTimeoutMs); left_ms > 0; left_ms -= kTimeoutMs / 20) {
    if ((*this)[source].copy->entry_of(key) == nullptr) clients_.request(key, true);
    run_for(kTimeoutMs / 20);
    tend_store();
    if (chance(2)) reshard_.advance();
  }
  crash(source);
}

void World::cut_replication(size_t master, int64_t ms) {
  faults_end_ms_ = std::max(faults_end_ms_, now_ms() + ms);
  say(master, "Its replicas get nothing for " + std::to_string(ms) + " ms");
  for (const size_t mate : replica_set_around(master))
    if (mate != master) cut(master, mate, ms, Port::kClients);
}

// A replica set loses the database while a batch is under way. It fails over, and gives the slot
// away.
void World::hand_on_after_failover() {
  const auto pair = pick_source_and_target();
  if (!pair || !pick_mate(pair->first) || !heat_slot_of(pair->first)) return;
  const auto [source, target] = *pair;
  const std::string replica_set = replica_set_of(*this, source);
  const int64_t away_ms = 3 * kTimeoutMs + random_below(2 * kTimeoutMs);
  faults_end_ms_ = std::max(faults_end_ms_, now_ms() + away_ms + kTimeoutMs);
  pass(kTimeoutMs / 5);
  for (const size_t member : replica_set_around(source))
    database->cut(member, away_ms + (member == source ? 0 : kTimeoutMs));
  if (shape_.loses_writes && chance(2)) cut_replication(source, 2 * kTimeoutMs);
  clients_.request(hot_key_ + 1, true);
  pass(kTimeoutMs / 5);
  crash(source);
  const auto has_successor = [&] {
    const std::optional<size_t> master = master_of(*this, replica_set);
    return master && master != source && (*this)[*master].process.is_writable(now_ms());
  };
  if (!pass_until(has_successor, 2 * kTimeoutMs)) return;
  const size_t successor = master_of(*this, replica_set).value_or(source);
  if (chance(2) || !reshard_.is_idle() || !is_running(target) || !has_slots(target)) {
    move_hot_slot(successor, target);
  } else {
    counts_.reshards++;
    reshard_.begin(hot_key_, successor, target);
  }
  pass(2 * kTimeoutMs);
}

// The master's bus is cut when it has paused its writes. Its successor soon loses the database.
void World::cut_off_during_failover() {
  const std::optional<size_t> master = pick_voter();
  const std::optional<size_t> heir = master ? pick_mate(*master) : std::nullopt;
  if (!heir || !heat_slot_of(*master)) return;
  say(*heir, "CLUSTER FAILOVER");
  administer(*heir, admin_request::Failover{admin_request::Failover::How::kAgreed});
  run_for(random_below(12));
  partition({*master}, chance(2) ? Port::kBus : Port::kBoth);
  pass(random_below(kTimeoutMs / 2));
  database->end_sessions(*heir);
  database->cut(*heir, fault_ms());
  pass(kTimeoutMs);
}

// A master without backups restores a log snapshot from before a migration, or from its middle. Its
// own keys go back, as the operator wants. All others must stay as they are.
void World::restore_after_migration() {
  if (!comes_to_rest()) return;
  const auto pair = pick_source_and_target();
  if (!pair || !heat_slot_of(pair->first)) return;
  const auto [source, target] = *pair;
  take_snapshot(source);
  move_hot_slot(source, target);
  if (chance(2) && run_until([&] { return has_taken_record(target); }, kTimeoutMs / 4, 1)) {
    take_snapshot(source);
    take_snapshot(target);
  }
  pass(kTimeoutMs);
  if (chance(2)) move_hot_slot(target, pick_voter().value_or(source));
  pass(kTimeoutMs);
  const size_t victim = chance(2) ? source : target;
  if (comes_to_rest() && empties_outboxes() && is_running(victim) && has_slots(victim) &&
      replica_set_around(victim).size() == 1 &&
      (*this)[victim].copy->has_snapshot(replica_set_of(*this, victim)))
    restore(victim);
}

// The node opens the slots of other masters of which it has keys. The operator closes them.
void World::restore(size_t master) {
  Machine& machine = (*this)[master];
  const std::vector<SlotState> before = machine.process.slots;
  counts_.old_logs++;
  end_process(master, Death::kOldLog);
  for (size_t key = 0; key < kSimulatedKeys; key++) {
    if (!is_stored(key) && is_owned(before[slot_of_key(key)]))
      clients_.judge().go_back(key, machine.copy->newest().keys[key]);
  }
  pass_until([&] { return machine.is_alive(); }, 5 * kTimeoutMs);
  if (chance(3)) crash(master);
  if (!pass_until([&] { return machine.process.is_writable(now_ms()); }, 10 * kTimeoutMs)) return;
  for (uint16_t slot = 0; slot < kSlots; slot++) {
    if (machine.process.slots[slot] != SlotState::kImporting) continue;
    machine.copy->drop_keys(SlotSet().set(slot));
    administer(master, admin_request::SetSlot{slot, admin_request::SetSlot::How::kStable});
  }
}

}  // namespace cobnut::cluster
