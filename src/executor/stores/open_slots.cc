#include "executor/stores/open_slots.h"

namespace cobnut {
namespace {

// The writes of a writer have an order if one of its tables is related or runs code. That order is
// at stake only if some of them are acknowledged before they are stored.
bool has_ordered_backlog(const Maps& maps, const Store& store) {
  bool has_order = false, has_backlog = false;
  for (MapNumber map = 0; map < kMapNumbers; map++) {
    const Store* const other = maps.store_of(map);
    if (other == nullptr || other->marks != store.marks) continue;
    const TableTraits& table = other->table;
    has_order |=
        table.is_linked.load() || table.writes_run_code.load() || table.deletes_run_code.load();
    has_backlog |= other->source.write == StoreWrite::kBehind;
  }
  return has_order && has_backlog;
}

}  // namespace

Store* store_behind_slot(const Server& server, const Store& store, const Key& key) {
  for (const auto& [name, entry] : server.shards.of(key.position).outbox.entries()) {
    if (slot_of(entry.position) != slot_of(key.position) || !entry.set_aside.empty()) continue;
    Store* const other = server.maps.store_of(entry.map);
    if (other != nullptr && other->marks == store.marks) return other;
  }
  return nullptr;
}

// A key with a dead letter stays here until a write or an operator resolves that. A key that is not
// here at all has passed admission by awaits_writes_of_source(), and a new catalog may have come
// since.
bool is_write_for_target(const Server& server, const Store& store, const Key& key) {
  if (!server.cluster.shows_slots() || !store.source.is_sql() ||
      server.cluster.slots.state(slot_of(key.position)) != SlotState::kMigrating)
    return false;
  Shard& shard = server.shards.of(key.position);
  const OutboxEntry* const entry = shard.outbox.find(key.bytes);
  if (entry != nullptr && !entry->set_aside.empty()) return false;
  return has_ordered_backlog(server.maps, store) ||
         (entry == nullptr && !shard.keyspace.peek(0, key));
}

bool awaits_writes_of_source(const Server& server, const Store& store, const Key& key) {
  return store.writes() && has_ordered_backlog(server.maps, store) &&
         is_write_for_target(server, store, key) &&
         store_behind_slot(server, store, key) != nullptr;
}

}  // namespace cobnut
