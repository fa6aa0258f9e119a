// What operators do to a whole cluster, and the faults that come at the worst moments of it.
#include "tests/simulator/world.h"

namespace cobnut::cluster {

void World::episode() {
  const int64_t kind = random_below(32);
  if (kind < 10) return move_atomically();
  if (kind < 15) return move_key_by_key();
  if (kind < 17) return join();
  if (kind < 20) return leave();
  if (kind < 21) return restart_replica_set();
  if (kind < 22) return orphan_a_master();
  const std::optional<size_t> victim = pick([&](size_t i) { return has_slots(i) || chance(2); });
  if (!victim) return;
  if (kind > 22) return strike(*victim);
  if (chance(2)) partition({pick_mate(*victim).value_or(*victim)}, Port::kBus);
  crash(*victim, true);
}

// Operators move slots only to a master that has its backups.
std::optional<std::pair<size_t, size_t>> World::pick_source_and_target() {
  const std::optional<size_t> source = pick_voter();
  const std::optional<size_t> target = pick([&](size_t i) {
    return i != source && is_master(i) && has_slots(i) && fates_[i].has_had_backup;
  });
  if (!source || !target) return std::nullopt;
  return std::pair(*source, *target);
}

void World::move_atomically() {
  constexpr Bytes kSteps[] = {"ESTABLISH",        "PAUSED",           "REQUEST-FAILOVER",
                              "FAILOVER-GRANTED", "FAILOVER-GRANTED", "RELEASED"};
  const auto pair = pick_source_and_target();
  if (!pair) return;
  const auto [source, target] = *pair;
  const ClusterView table = view(source);
  const SlotSet own = slots_in(table.myself().slots);
  const auto owns = [&](size_t key) { return own[slot_of_key(key % kSimulatedKeys)]; };
  // Half of the migrations pass the slots of the last one on, or back.
  size_t key = chance(2) ? hot_key_ : random_below(kSimulatedKeys);
  for (size_t tries = 0; tries < kSimulatedKeys && !owns(key); tries++) key++;
  hot_key_ = key % kSimulatedKeys / 2 * 2;
  SlotSet slots = slots_where(own, [&, width = 1 + random_below(kSlots / 8)](uint16_t slot) {
    return slot >= slot_of_key(hot_key_) && slot < slot_of_key(hot_key_) + width;
  });
  const bool may_empty = table.size > 3 && lost_ids_.empty() && leaves_ == 0;
  if (may_empty && chance(8)) slots = own;
  if (slots.none() || (slots == own && !may_empty)) return;
  say(source, "MIGRATESLOTS " + ranges_text(slots) + " to #" + std::to_string(target));
  if (chance(6)) strike_pair(source, target);
  if (!is_running(source) ||
      !(*this)[source].process.slot_migrator->start({ranges_of(slots), (*this)[target].id}))
    return;
  counts_.atomic_migrations++;
  bool is_reached = false;
  on_migration_step = [&, wanted = kSteps[random_below(std::size(kSteps))]](size_t, Bytes step) {
    is_reached |= step == wanted;
  };
  run_until([&] { return is_reached; }, kTimeoutMs / 4, 1);
  on_migration_step = nullptr;
  run_for(random_below(2) * random_below(20));
  if (!chance(5)) strike_pair(source, target);
}

void World::move_key_by_key() {
  const auto pair = pick_source_and_target();
  if (!pair || !reshard_.is_idle()) return;
  const auto [source, target] = *pair;
  const std::vector<SlotState>& states = (*this)[source].process.slots;
  if (std::ranges::count(states, SlotState::kServed) < 2) return;
  size_t key = chance(2) ? hot_key_ : random_below(kSimulatedKeys);
  for (size_t tries = 0; states[slot_of_key(key)] != SlotState::kServed; tries++) {
    if (tries == kSimulatedKeys) return;
    key = (key + 1) % kSimulatedKeys;
  }
  hot_key_ = key / 2 * 2;
  counts_.reshards++;
  reshard_.begin(key, source, target);
  pass(random_below(kTimeoutMs / 5));
  strike_pair(source, target);
}

// Without seeds the operator makes the new node a replica, by CLUSTER MEET and REPLICATE.
void World::join() {
  const std::optional<size_t> host = pick_voter();
  std::vector<size_t> joiners;
  for (size_t i = 0; i < size() && host && (joiners.empty() || chance(2)); i++) {
    if ((*this)[i].is_alive() || !(*this)[i].disk.empty() || fates_[i].starts_ms != kForever)
      continue;
    say(i, "Joins");
    counts_.joins++;
    fates_[i] = {.has_had_backup = false};
    start(i);
    joiners.push_back(i);
    const Machine& met = (*this)[*host];
    if (!shape_.has_seeds)
      administer(i, admin_request::Meet{met.ip, met.settings.port, met.settings.bus_port});
  }
  if (joiners.empty()) return;
  pass(random_below(3 * kTimeoutMs));
  if (!shape_.has_seeds && shape_.backup_count > 0 && is_running(joiners[0]))
    administer(joiners[0], admin_request::Replicate{(*this)[*host].id});
  pass(random_below(kTimeoutMs));
  strike(chance(2) ? joiners[0] : pick_voter().value_or(joiners[0]));
}

void World::leave() {
  const std::optional<size_t> leaver = pick([this](size_t i) {
    const bool has_successor = cached_view(i)->size > 3 || pick_mate(i).has_value();
    return cached_view(i)->nodes.size() > 4 && (!has_slots(i) || has_successor);
  });
  if (!leaver || leaves_ == 2 || had_stranger_ || std::ranges::any_of(fates_, &Fate::leaves))
    return;
  const size_t mate = pick_mate(*leaver).value_or(*leaver);
  if (mate != *leaver && chance(3)) crash(mate);
  if (had_stranger_) return;
  pass(random_below(2) * random_below(kTimeoutMs));
  if (!is_running(*leaver) || administer(*leaver, admin_request::Leave{}) != "OK") return;
  say(*leaver, "CLUSTER LEAVE");
  fates_[*leaver].leaves = true;
  leaves_++;
  pass(random_below(3 * kTimeoutMs / 2));
  strike(chance(2) ? mate : pick_voter().value_or(mate));
}

// The operator waits only until each node answers again. Snapshots are slow, and no log has the
// keys. The promise holds here only while nothing else goes wrong.
void World::restart_replica_set() {
  if (!comes_to_rest()) return;
  const std::optional<size_t> master = pick_voter();
  if (!master || !pass_until([&] { return bears_loss_of(*master); }, 5 * kTimeoutMs)) return;
  const int64_t usual_ms = std::exchange(snapshot_ms_max, 2 * kTimeoutMs);
  for (const size_t machine : replica_set_around(*master)) {
    stop(machine);
    fates_[machine].stops_without_save = true;
    pass_until([&] { return (*this)[machine].is_alive() && !fates_[machine].stops; },
               20 * kTimeoutMs);
  }
  snapshot_ms_max = usual_ms;
}

// A replica set that loses its replica for long enough gets one from a replica set that has more.
// The master of that replica set dies as soon as the replica has gone.
void World::orphan_a_master() {
  const auto is_pair = [this](size_t i) {
    return !is_master(i) && replica_set_around(i).size() == 2;
  };
  const std::optional<size_t> lender = pick([this](size_t i) {
    return has_slots(i) && std::ssize(replica_set_around(i)) > 1 + shape_.backup_count;
  });
  const std::optional<size_t> victim = pick(is_pair);
  if (!lender || !victim) return;
  const size_t before = replica_set_around(*lender).size();
  crash(*victim);
  if (!lost_ids_.empty()) return;
  fates_[*victim].starts_ms = now_ms() + 9 * kTimeoutMs;
  pass_until([&] { return replica_set_around(*lender).size() != before; }, 9 * kTimeoutMs);
  crash(*lender);
}

}  // namespace cobnut::cluster
