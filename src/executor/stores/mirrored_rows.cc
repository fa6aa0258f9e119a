#include "executor/stores/mirrored_rows.h"

#include "executor/locks/shard_guard.h"
#include "executor/mirror/mirror.h"
#include "executor/stores/outbox_records.h"
#include "keyspace/cold/materialized_entry.h"

namespace cobnut {
namespace {

// A load or a later write may have come first.
void undo_write(Server& server, const Key& key, const StoreRow& row, Effects* effects) {
  const Store* const store = server.maps.store_of_key(0, key.bytes);
  Mirror* const mirror = store != nullptr ? store->mirror : nullptr;
  if (mirror == nullptr || !mirror->marks_of(key).is_misleading(key.bytes)) return;
  const Shard& shard = server.shards.of(key.position);
  const int64_t clock_ms = shard.keyspace.clock_ms();
  if (!server.leads(clock_ms) || server.pauses_writes(clock_ms) ||
      shard.outbox.find(key.bytes) != nullptr)
    return mirror->progress.await_marked();
  ShardSet held(server.shards);
  held.add(key.position);
  Keys keys(server.shards, 0, shard.keyspace.now_ms(), &held, effects);
  mirror->marks_of(key).set_misleading(key.bytes, false);
  put_back(server, keys, key, row);
}

}  // namespace

std::optional<StoreRow> copy_of_key(Server& server, const Store& store, const Key& key) {
  Keyspace& keyspace = server.shards.of(key.position).keyspace;
  const Found found = keyspace.peek(0, key);
  if (!found) return StoreRow{};
  if (found->type() != store.type) return std::nullopt;
  const MaterializedEntry whole(keyspace, *found.entry);
  if (!whole) return std::nullopt;
  StoreRow row = store_row_of(*whole, keyspace.now_ms());
  row.expiry_ms = found->has_expiry() ? found->expiry_ms() : kNoExpiry;
  return row;
}

void put_back(Server& server, Keys& keys, const Key& key, const StoreRow& row) {
  Mirror& mirror = *server.maps.store_of_key(0, key.bytes)->mirror;
  const JoinedRecords joined(keys.effects());
  mirror.marks_of(key).expects_removals = true;
  invalidate_key(server, key);
  mirror.marks_of(key).expects_removals = false;
  if (row.makes_key(keys.now_ms()) && !keep_row(server, keys, key, row, row.expiry_ms))
    mirror.note_lost(key);
}

bool distrust_row(const Store& store, Shard& shard, const Key& key) {
  if (store.mirror == nullptr || !store.mirror->distrust(key)) return false;
  shard.fetches.outdate(key.bytes);
  return true;
}

// Only a loop may insert a row.
bool disown_write(Server& server, const Store& store, const Key& key) {
  const size_t index = server.shards.index_of(key.position);
  Shard& shard = *server.shards[index];
  const OutboxEntry* const entry = shard.outbox.find(key.bytes);
  const std::shared_ptr<const StoreRow> row = entry != nullptr ? entry->stored_row : nullptr;
  if (!distrust_row(store, shard, key)) return false;
  store.mirror->marks_of(key).set_misleading(key.bytes, true);
  if (row == nullptr) {
    store.mirror->progress.await_marked();
    return true;
  }
  post_with_shard(server, index, [&server, name = std::string(key.bytes), row](Effects* effects) {
    undo_write(server, Key(name), *row, effects);
  });
  return true;
}

}  // namespace cobnut
