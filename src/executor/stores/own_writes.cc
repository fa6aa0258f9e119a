#include "executor/stores/own_writes.h"

#include <string>
#include <utility>

#include "command_api/key_access.h"
#include "executor/mirror/mirror.h"
#include "executor/stores/mirrored_rows.h"

namespace cobnut {
namespace {

bool calls_commands(const CommandSpec& spec) {
  return spec.route == Route::kQueued || (spec.flags & kMayYield);
}

}  // namespace

void OwnWrites::begin_command(const Request& request) {
  if (calls_commands(*request.spec) || !speaks_for_client(*request.spec)) return;
  for_each_access(*request.spec, request.args, keys_.db(), [&](const KeyAccess& access) {
    if (!access.writes() || !server_.maps.is_followed(access.db, access.name())) return;
    const Key key = access.key();
    if (keys_.held() != nullptr && !keys_.holds(keys_.shard_index(key.position))) return;
    const Store& store = *server_.maps.store_of_key(0, key.bytes);
    Target& target = targets_.emplace_back(Target{key, keys_.at(key).stats().dirty.get()});
    if (store.mirror == nullptr) return;
    const std::optional<StoreRow>& row = target.row_before = copy_of_key(server_, store, key);
    target.was_stored = row && server_.shards.of(key.position).outbox.find(key.bytes) == nullptr &&
                        store.mirror->knowledge_of(key, !row->texts.empty()) == Knowledge::kKnown;
  });
  expect_removals(true);
}

// A key that the command removes is no loss for a mirror. It has an outbox entry, or is dropped.
void OwnWrites::expect_removals(bool expects) {
  for (const Target& target : targets_) {
    Mirror* const mirror = server_.maps.store_of_key(0, target.key.bytes)->mirror;
    if (mirror != nullptr) mirror->marks_of(target.key).expects_removals = expects;
  }
}

void OwnWrites::end_command(const Request& request, bool is_inner) {
  expect_removals(false);
  for (auto& [key, shard_changes_before, row_before, was_stored] : targets_) {
    Shard& shard = server_.shards.of(key.position);
    if (shard.keyspace.stats().dirty.get() == shard_changes_before) continue;
    Store& store = *server_.maps.store_of_key(0, key.bytes);
    if (!store.source.loads()) {
      store.note_filled(key.bytes);
    } else if (shard.outbox.unsent(key.bytes) == nullptr) {
      shard.written_rows.try_emplace(std::string(key.bytes), std::move(row_before));
    } else if (store.mirror != nullptr) {
      if (!store.has_expiry && store.source.is_sql()) remove_ttl(store, key);
      if (!was_stored || store.source.write != StoreWrite::kThrough) continue;
      const auto row = std::make_shared<const StoreRow>(std::move(*row_before));
      shard.outbox.edit(key, [&row](OutboxEntry& entry) { entry.stored_row = row; });
    }
  }
  if (is_inner) return;
  for (const Target& target : targets_) drop_written(server_.shards.of(target.key.position));
  if (!calls_commands(*request.spec)) return;
  if (keys_.held() != nullptr)
    return keys_.held()->each([&](Shard& shard) { drop_written(shard); });
  for (Shard* shard : server_.shards) drop_written(*shard);
}

// The row stays, whatever TTL a client gives to its key.
void OwnWrites::remove_ttl(const Store& store, const Key& key) {
  const Found found = keys_.at(key).peek(0, key);
  if (!found || !found->has_expiry()) return;
  std::optional<StoreRow> row = copy_of_key(server_, store, key);
  if (!row) return;
  row->expiry_ms = kNoExpiry;
  put_back(server_, keys_, key, *row);
}

void OwnWrites::drop_written(Shard& shard) {
  for (const auto& [name, row_before] : shard.written_rows) {
    const Key key(name);
    if (row_before && shard.outbox.unsent(name) == nullptr &&
        distrust_row(*server_.maps.store_of_key(0, name), shard, key)) {
      put_back(server_, keys_, key, *row_before);
    } else {
      invalidate_key(server_, key);
    }
  }
  shard.written_rows.clear();
}

}  // namespace cobnut
