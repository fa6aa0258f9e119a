#include "http/keys/shard_reads.h"

#include "executor/locks/shard_guard.h"
#include "shard/ordered_lock.h"

namespace cobnut::http {

const char* state_text(ShardRead result) {
  constexpr const char* kTexts[] = {"ok", "busy", "loading"};
  return kTexts[static_cast<size_t>(result)];
}

ShardRead try_read_shard(Server& server, size_t index,
                         const std::function<void(Keyspace&, const HiddenSlots&)>& read) {
  if (!server.lifecycle.has_data()) return ShardRead::kLoading;
  const std::span<Shard* const> shard = server.shards.all().subspan(index, 1);
  if (!lock_within_spin(shard[0]->lock)) return ShardRead::kBusy;
  const bool has_data = server.lifecycle.has_data();  // A full sync may have begun meanwhile.
  if (has_data) {
    const ShardGuard guard(server, shard);
    read(shard[0]->keyspace, HiddenSlots(server));
  }
  unlock_shards(server, shard);
  return has_data ? ShardRead::kDone : ShardRead::kLoading;
}

ShardRead try_read_key(Server& server, int db, Bytes name,
                       const std::function<void(const Keyspace&, Found)>& read) {
  const Key key(name);
  const auto look_up = [&](Keyspace& keyspace, const HiddenSlots& hidden) {
    const Found found = keyspace.stored(db, key);
    if (found && !keyspace.reader(db).is_expired(*found.entry) && !hidden.hides(name))
      read(keyspace, found);
  };
  return try_read_shard(server, server.shards.index_of(key.position), look_up);
}

}  // namespace cobnut::http
