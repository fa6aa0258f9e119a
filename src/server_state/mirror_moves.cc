// The part of Mirror that follows the slots of its node (F19).
#include <algorithm>
#include <iterator>

#include "server_state/mirror.h"
#include "server_state/server.h"

namespace cobnut {

namespace {

// The target takes the writes to keys that are absent here. A row that was loaded here afterwards
// would hide these writes, and take further ones (F21).
bool leaves_slot_to_target(const Store& store, SlotState state) {
  return state == SlotState::kMigrating && store.writes();
}

}  // namespace

bool Mirror::holds(uint32_t slot) const {
  if (!server_.cluster.shows_slots()) return true;
  const SlotState state = server_.cluster.slots.state(slot);
  return slots.holds(slot, state) && !leaves_slot_to_target(store_, state);
}

// Queries read the states without a lock. So a slot's keys are marked before it counts as held.
void Mirror::change_slot(uint32_t slot, SlotState next) {
  const SlotState before = server_.cluster.slots.state(slot);
  if (before == next) return;
  const bool is_leaving = (is_owned(before) && next == SlotState::kElsewhere) ||
                          (before == SlotState::kServed && leaves_slot_to_target(store_, next));
  if (before == SlotState::kOfMaster && next == SlotState::kServed) {
    slots.take(slot);  // A promoted replica has the rows already, and may inherit their age (F17).
  } else if (is_leaving) {
    slots.note_move();  // The age must be logged anew, for the slots that remain.
  } else if (next == SlotState::kServed || is_open_slot(next)) {
    const bool was_held = holds(slot);
    if (!was_held) load_slot(slot);
    if (!was_held || before == SlotState::kImporting) slots.take(slot);
  } else if (before == SlotState::kImporting) {
    // The import is cancelled. The loader drops a marked key whose slot is not held.
    for (const std::string& name : keys_in_memory(slot)) queue_key(Key(name), Knowledge::kUnknown);
  }
}

std::vector<std::string> Mirror::keys_in_memory(uint32_t slot) const {
  std::vector<std::string> names;
  const Keyspace& keyspace = server_.shards[server_.shards.index_of_slot(slot)]->keyspace;
  keyspace.reader(0).for_each_in_slot(slot, SIZE_MAX, [&](Bytes name, const Entry&) {
    if (server_.stores.of_key(0, name) == &store_) names.emplace_back(name);
  });
  return names;
}

// A load that fails makes a gap, and so does a slot whose keys are unknown or too many.
void Mirror::load_slot(uint32_t slot) {
  using enum KeyDirectory::State;
  MutexLock lock(mutex_);
  const uint64_t role_epoch = server_.replication.role_epoch.load();
  const KeyDirectory::State state = directory.state(role_epoch);
  if (state == kMissing || state == kTooMany || is_queue_full()) return add_gap();
  awaits_scan_ |= state == kListing;
  std::vector<std::string> names = directory.keys_in(slot);
  if (directory.state(role_epoch) != state) return add_gap();  // It has just overflowed.
  lock.unlock();
  std::ranges::move(keys_in_memory(slot), std::back_inserter(names));
  for (const std::string& name : names) {
    const Key key(name);
    if (server_.stores.of_key(0, name) != &store_) continue;
    if (!queue_key(key, Knowledge::kUnknown)) return;
    set_misleading(key, true);
    last_arrival_.store(marked());
  }
}

bool give_up_mirrored_slot(const Server& server, uint32_t slot) {
  if (!is_open_slot(server.cluster.slots.state(slot))) return false;
  bool was_held = false;
  for (const StorePointer& store : server.stores.all())
    was_held |= store->mirror != nullptr && store->mirror->slots.give_up(slot);
  return was_held;
}

}  // namespace cobnut
