#include "cluster/key_migration/mirrored_slots.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <thread>

#include "base/clock.h"
#include "executor/mirror/mirror.h"
#include "server_state/server.h"
#include "server_state/stores.h"

namespace cobnut {
namespace {

// A master without slots takes no part in a MAP.SYNC, and no query carries one to it (X11). So it
// catches up by itself, even if that takes a pass.
void catch_up_with_syncs(const Server& server, Store& store) {
  const uint64_t role_epoch = server.replication.role_epoch.load();
  if (store.mirror->directory.state(role_epoch) == KeyDirectory::State::kMissing) return;
  const int64_t now_ms = monotonic_clock_ms();
  store.mirror->progress.promise(now_ms);
  store.mirror->progress.order_pass(now_ms);  // A map that is only followed makes none.
  store.sync();
}

std::vector<std::string> mirrored_keys_in(const Server& server, const Store& store, uint32_t slot) {
  std::vector<std::string> names;
  const Keyspace& keyspace = server.shards[server.shards.index_of_slot(slot)]->keyspace;
  keyspace.reader(0).for_each_in_slot(slot, SIZE_MAX, [&](Bytes name, const Entry&) {
    if (server.maps.store_of_key(0, name) == &store) names.emplace_back(name);
  });
  return names;
}

// A load that fails makes a gap, and so does a slot whose keys are unknown or too many.
void load_mirrored_slot(const Server& server, const Store& store, uint32_t slot) {
  Mirror& mirror = *store.mirror;
  std::optional<std::vector<std::string>> names =
      mirror.progress.keys_of_new_slot(slot, server.replication.role_epoch.load());
  if (!names) return;
  std::ranges::move(mirrored_keys_in(server, store, slot), std::back_inserter(*names));
  for (const std::string& name : *names) {
    if (server.maps.store_of_key(0, name) != &store) continue;
    ShardMarks& marks = mirror.marks_of(Key(name));
    if (!marks.add(name, Knowledge::kUnknown)) return;
    marks.set_misleading(name, true);
    mirror.progress.note_arrival();
  }
}

// Queries read the states without a lock. So a slot's keys are marked before it counts as held.
void change_mirrored_slot(const Server& server, const Store& store, uint32_t slot, SlotState next) {
  Mirror& mirror = *store.mirror;
  const SlotState before = server.cluster.slots.state(slot);
  if (before == next) return;
  const bool is_leaving =
      (is_owned(before) && next == SlotState::kElsewhere) ||
      (before == SlotState::kServed && leaves_slot_to_target(next, store.writes()));
  if (before == SlotState::kOfMaster && next == SlotState::kServed) {
    mirror.slots.take(slot);  // A promoted replica has the rows, and may inherit their age (F17).
  } else if (is_leaving) {
    mirror.slots.note_move();  // The age must be logged anew, for the slots that remain.
  } else if (next == SlotState::kServed || is_open_slot(next)) {
    const bool was_held = mirror.holds(slot);
    if (!was_held) load_mirrored_slot(server, store, slot);
    if (!was_held || before == SlotState::kImporting) mirror.slots.take(slot);
  } else if (before == SlotState::kImporting) {
    // The import is cancelled. The loader drops a marked key whose slot is not held.
    for (const std::string& name : mirrored_keys_in(server, store, slot))
      mirror.marks_of(Key(name)).add(name, Knowledge::kUnknown);
  }
}

}  // namespace

void prepare_mirrors(Server& server, std::span<const SlotChange> changes) {
  const bool is_replica = server.replication.is_replica.load();
  for (const StorePointer& store : server.stores.all()) {
    if (store->mirror == nullptr) continue;
    if (is_replica) {  // A replica follows no table, so it does not know the keys of a slot.
      store->mirror->progress.note_gap();
      continue;
    }
    if (!changes.empty() && !server.has_slots()) catch_up_with_syncs(server, *store);
    for (const SlotChange& change : changes)
      change_mirrored_slot(server, *store, change.slot, change.state);
    store->wake();
  }
}

bool give_up_mirrored_slot(const Server& server, uint32_t slot) {
  if (!is_open_slot(server.cluster.slots.state(slot))) return false;
  bool was_held = false;
  for (const StorePointer& store : server.stores.all())
    was_held |= store->mirror != nullptr && store->mirror->slots.give_up(slot);
  return was_held;
}

void await_mirror_queries(Server& server, int64_t until_ms) {
  for (const StorePointer& store : server.stores.all()) {
    if (store->mirror == nullptr) continue;
    const MirrorSlots& slots = store->mirror->slots;
    const uint64_t begun = slots.queries_begun();
    while (!slots.have_queries_ended(begun) && monotonic_clock_ms() < until_ms)
      std::this_thread::sleep_for(std::chrono::microseconds(200));
  }
}

}  // namespace cobnut
