#include "executor/stores/mirrored_rows.h"

#include "executor/stores/outbox_records.h"
#include "keyspace/cold/materialized_entry.h"
#include "server_state/mirror.h"

namespace cobnut {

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
  Mirror& mirror = *server.stores.of_key(0, key.bytes)->mirror;
  const JoinedRecords joined(keys.effects());
  mirror.expect_removals(key, true);
  invalidate_key(server, key);
  mirror.expect_removals(key, false);
  if (row.makes_key(keys.now_ms()) && !keep_row(server, keys, key, row, row.expiry_ms))
    mirror.note_lost(key);
}

bool distrust_row(const Store& store, Shard& shard, const Key& key) {
  if (store.mirror == nullptr || !store.mirror->distrust(key)) return false;
  shard.fetches.outdate(key.bytes);
  return true;
}

bool disown_write(const Store& store, Shard& shard, const Key& key) {
  if (!distrust_row(store, shard, key)) return false;
  store.mirror->note_unstored(key);
  return true;
}

}  // namespace cobnut
