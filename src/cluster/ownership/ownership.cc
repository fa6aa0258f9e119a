#include "cluster/ownership/ownership.h"

#include "base/assert.h"
#include "cluster/backups/own_replica_set.h"
#include "cluster/ownership/slot_changes.h"

namespace cobnut::cluster {
namespace {

// Returns the master with the highest epoch in another replica set, or nullptr. Redis 7.0 has no
// ids for replica sets, so the id of one of its nodes stands for the set.
Node* master_of_replica_set(const BusContext& bus, const NodeId& replica_set) {
  Node* best = nullptr;
  for (const auto& node : bus.members.others()) {
    const bool is_member = node->head().replica_set == replica_set ||
                           (node->id == replica_set && node->make == Node::Make::kOther);
    Node* const master = node->master != nullptr ? node->master : node.get();
    if (!is_member || master == &bus.myself()) continue;
    if (best == nullptr || master->config_epoch > best->config_epoch) best = master;
  }
  return best;
}

// Opens a slot that the record shows as importing. The table may already give it to this master.
// With backups, that means that SETSLOT NODE was never acknowledged, so it is undone. Without
// backups, the table is only ahead of the record, so the slot is taken.
void reopen_import(BusContext& bus, uint16_t slot, Node& source) {
  if (bus.slots.owner(slot) == &bus.myself()) {
    if (!bus.copy.is_ruled) return take_slots(bus, SlotSet().set(slot), std::nullopt);
    bus.slots.assign(slot, source.is_master() ? &source : nullptr);
  }
  bus.slots.set_open(slot, {&source, true});
}

// Opens the recorded slots in the node table, and removes them from `recorded`. Slots whose other
// replica set is not known yet stay in `recorded`.
void reopen(BusContext& bus, SlotsByPeer& recorded, bool is_importing) {
  std::erase_if(recorded, [&](const auto& entry) {
    Node* const peer = master_of_replica_set(bus, entry.first);
    if (peer == nullptr) return false;
    for_each_slot(entry.second, [&](uint16_t slot) {
      if (is_importing && !bus.ownership.record.held[slot]) reopen_import(bus, slot, *peer);
      if (!is_importing && bus.slots.owner(slot) == &bus.myself())
        bus.slots.set_open(slot, {peer, false});
    });
    bus.changed();
    return true;
  });
}

// Returns whether this master's heartbeats claim a slot that its record has given away.
bool claims_disowned_slot(const BusContext& bus) {
  const auto is_claimed = [&](uint16_t slot) {
    return bus.slots.owner(slot) == &bus.myself() && !bus.slots.is_released(slot);
  };
  const SlotRecord& record = bus.ownership.record;
  return slots_where(record.given | record.gone, is_claimed).any();
}

// The record may be older than the table, so only the entries that agree with the table stay.
void drop_disputed_entries(BusContext& bus) {
  SlotRecord& record = bus.ownership.record;
  const SlotSet owned = slots_where(record.held | record.gone, [&](uint16_t slot) {
    return bus.slots.owner(slot) == &bus.myself();
  });
  const SlotSet wrong = (record.held & ~owned) | (record.gone & owned) | record.given;
  if (wrong.none()) return;
  record.forget(wrong);
  for_each_slot(wrong & owned, [&](uint16_t slot) { bus.slots.assign(slot, &bus.myself()); });
  bus.ownership.changed();
}

// Returns whether the node table looks as `cobnut --restore` writes it, without other nodes and
// without an epoch. A node that has migrated slots itself has an epoch.
bool has_restored_table(const BusContext& bus) {
  return bus.rules.slots_move && bus.members.others().empty() && bus.current_epoch == 0;
}

// Makes a restored table agree with the record. The archive only samples a master's slots, while
// the record is exactly as old as the keys. A given slot still has all its keys here, so it is
// claimed again. If its target already holds it, the target wins (rule 1 of README.md).
void correct_restored_table(BusContext& bus) {
  const SlotRecord& record = bus.ownership.record;
  for_each_slot(record.gone | slots_in(record.importing),
                [&](uint16_t slot) { bus.slots.assign(slot, nullptr); });
  for_each_slot(record.held | record.given | (slots_in(record.migrating) & ~record.gone),
                [&](uint16_t slot) { bus.slots.assign(slot, &bus.myself()); });
}

}  // namespace

// The next start will not know that the data came from a log snapshot. So the snapshot's record is
// corrected now, before this node leads.
void Ownership::start(BusContext& bus, bool is_snapshot) {
  if (!bus.myself().is_master()) return;
  read_record(bus, is_snapshot ? Origin::kSnapshot : Origin::kStart);
  if (has_restored_table(bus)) {
    if (is_snapshot) correct_restored_table(bus);
    bus.ownership.unknown_targets = bus.ownership.record.migrating;
    bus.ownership.unknown_sources = bus.ownership.record.importing;
  }
  if (is_snapshot) drop_disputed_entries(bus);
}

void Ownership::advance(BusContext& bus) {
  if (is_master_ && !bus.myself().is_master()) {
    *this = {};
    bus.ownership = {.version = bus.ownership.version + 1, .writes = bus.ownership.writes};
    bus.actions->slot_record.reset();
  }
  if (!bus.myself().is_master()) return;
  if (!is_master_) read_record(bus, Origin::kPromotion);
  if (!is_checked_ && leads(bus)) check_record(bus);
  if (table_version_ != bus.slots.version() || record_version_ != bus.ownership.version ||
      !bus.ownership.unknown_targets.empty() || !bus.ownership.unknown_sources.empty()) {
    follow_open_slots(bus);
    release_disowned_slots(bus);
    table_version_ = bus.slots.version();
    record_version_ = bus.ownership.version;
  }
  inquiries_.ask(bus);
  take_wanted_epoch(bus);
  write_record(bus);
  inquiries_.answer(bus);
}

// In the data of an early release, the record may be out of date. The roster then has a later epoch
// than the record. After a start without backups, the open slots come from nodes.conf.
void Ownership::read_record(BusContext& bus, Origin origin) {
  is_master_ = true;
  const CopyInfo& info = bus.replication.copy;
  if (info.slots == nullptr || info.slots->replica_set != bus.myself().replica_set) return;
  SlotRecord& record = bus.ownership.record = *info.slots;
  bus.ownership.version++;
  const std::shared_ptr<const Roster> roster = own_roster_in_data(bus);
  is_current_ =
      origin != Origin::kSnapshot && (roster == nullptr || roster->version.epoch <= record.term);
  is_from_synced_log_ = origin == Origin::kStart && info.offered == Trust::kAll;
  if (!is_current_ || !bus.settings.keeps(Safeguard::kOpenSlots)) return;
  if (origin != Origin::kPromotion && !bus.copy.is_ruled) return;
  bus.ownership.unknown_targets = record.migrating;
  bus.ownership.unknown_sources = record.importing;
  for (const auto& [replica_set, slots] : record.migrating) {
    if (master_of_replica_set(bus, replica_set) != nullptr) continue;
    bus.warn(
        "Slots " + ranges_text(slots) + " were migrating to a shard that this node does not " +
        "know. They are not served until that shard is reachable, or until CLUSTER SETSLOT STABLE");
  }
}

// The record outranks the table only if these data have every acknowledged write.
void Ownership::check_record(BusContext& bus) {
  is_checked_ = true;
  if (bus.ownership.record.is_empty()) return;
  if (is_current_ && (bus.copy.is_ruled ? bus.copy.has_won_term : is_from_synced_log_))
    return claim_held_slots(bus);
  drop_disputed_entries(bus);
}

// On a running master, the node table decides which slots are open. This copies them into the
// record, so that a successor knows them.
void Ownership::follow_open_slots(BusContext& bus) {
  OwnershipState& state = bus.ownership;
  const size_t unknown = state.unknown_targets.size();
  reopen(bus, state.unknown_targets, false);
  reopen(bus, state.unknown_sources, true);
  if (unknown != state.unknown_targets.size()) state.version++;
  SlotsByPeer migrating = state.unknown_targets, importing = state.unknown_sources;
  for (const auto& [slot, open] : bus.slots.open_slots())
    (open.is_importing ? importing : migrating)[open.other->head().replica_set].set(slot);
  if (migrating == state.record.migrating && importing == state.record.importing) return;
  state.record.migrating = std::move(migrating);
  state.record.importing = std::move(importing);
  state.changed();
}

// Stops claiming the slots that are given or gone. The table still lists them under this master
// until their new owner's claim arrives.
void Ownership::release_disowned_slots(BusContext& bus) {
  const SlotRecord& record = bus.ownership.record;
  const bool releases_given = bus.settings.keeps(Safeguard::kHeldSlots);
  for_each_slot(releases_given ? record.given | record.gone : record.gone, [&](uint16_t slot) {
    if (bus.slots.owner(slot) == &bus.myself()) bus.slots.release(slot);
  });
}

// Takes a new epoch once a write has proved that this master still leads. A replaced master gets no
// write acknowledged, so it never outbids its successor.
void Ownership::take_wanted_epoch(BusContext& bus) {
  OwnershipState& state = bus.ownership;
  state.wants_epoch &= leads(bus);
  if (!state.wants_epoch) return epoch_write_.reset();
  if (!epoch_write_) epoch_write_ = ask_for_proof(bus);
  if (!is_proved(bus, *epoch_write_)) return;
  state.wants_epoch = false;
  epoch_write_.reset();
  bus.myself().config_epoch = ++bus.current_epoch;
  bus.note("This master takes epoch " + std::to_string(bus.current_epoch), log::Level::kVerbose);
  bus.announces = true;
  bus.changed();
}

// The record is also written again in each new term and under each new id of the replica set, so
// that read_record() can tell that it is current.
void Ownership::write_record(BusContext& bus) {
  OwnershipState& state = bus.ownership;
  SlotRecord& record = state.record;
  const uint64_t term = std::max(record.term, bus.copy.term);
  const bool is_outdated = record.term != term || record.replica_set != bus.myself().replica_set;
  const bool begins_term = bus.actions->roster && bus.actions->roster->is_first;
  if (!std::exchange(state.needs_write, false) && !(is_outdated && !record.is_empty()) &&
      !(begins_term && state.writes > 0))
    return;
  // A slot that was given away is neither held nor claimed (I37).
  ASSERT((record.held & (record.given | record.gone)).none());
  ASSERT(!claims_disowned_slot(bus) || !bus.settings.keeps(Safeguard::kHeldSlots));
  record.term = term;
  record.replica_set = bus.myself().replica_set;
  bus.actions->slot_record = {std::make_shared<const SlotRecord>(record), ++state.writes};
  tick_fast(bus);
  bus.tick_at(bus.now_ms + 1);  // a tick tells when the write is acknowledged
}

}  // namespace cobnut::cluster
