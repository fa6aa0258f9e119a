#include "executor/mirror/mirror.h"

#include "base/clock.h"
#include "server_state/server.h"
#include "server_state/store.h"

namespace cobnut {
namespace {

constexpr size_t kComparedEarlyMax = 200'000;  // keys, in all shards

uint64_t role_with_data(const Server& server) {
  return server.lifecycle.has_data() ? server.replication.role_epoch.load()
                                     : MirrorProgress::kNoRole;
}

}  // namespace

Mirror::Mirror(Server& server, const Store& store)
    : record_name(std::string(kRecordPrefix) + store.name),
      sync_record_name("sync:" + store.name),
      progress(directory, [&server] { return role_with_data(server); }),
      server_(server),
      store_(store),
      marks_(server.shards.size(), {progress, kComparedEarlyMax / server.shards.size()}) {}

void Mirror::set_in_force(bool is_in_force) {
  for (Shard* shard : server_.shards) {
    shard->keyspace.remove_listener(this);
    if (is_in_force) shard->keyspace.add_listener(this);
  }
  if (!is_in_force) progress.note_gap();  // That fails its running queries.
}

// ---- one key

ShardMarks& Mirror::marks_in(size_t shard) {
  DEBUG_ASSERT(server_.shards[shard]->lock.held());
  marks_[shard].catch_up();
  return marks_[shard];
}

ShardMarks& Mirror::marks_of(const Key& key) {
  return marks_in(server_.shards.index_of(key.position));
}

Knowledge Mirror::knowledge_of(const Key& key, bool is_present) const {
  const uint32_t slot = slot_of(key.position);
  if (!slots.is_trusted(slot, server_.cluster.slots.state(slot))) return Knowledge::kUnknown;
  const Knowledge knowledge =
      marks_[server_.shards.index_of(key.position)].knowledge_of(key, is_present);
  const bool is_known_absent = !is_present && knowledge == Knowledge::kKnown;
  return is_known_absent && left_out.is_refused(key.bytes) ? Knowledge::kUnknown : knowledge;
}

bool Mirror::keeps(const Key& key) const {
  return server_.maps.store_of_key(0, key.bytes) == &store_ && holds(slot_of(key.position));
}

bool Mirror::mark(const Key& key, Knowledge knowledge) {
  return has_stream.load() && keeps(key) && marks_of(key).add(key.bytes, knowledge);
}

bool Mirror::distrust(const Key& key) {
  return keeps(key) && marks_of(key).add(key.bytes, Knowledge::kUnknown);
}

void Mirror::note_lost(const Key& key) {
  if (!holds(slot_of(key.position))) return slots.note_removal(slot_of(key.position));
  if (!distrust(key)) return;  // It belongs to another map, or the full queue has made a gap.
  marks_of(key).set_misleading(key.bytes, true);
  progress.note_loss();
}

void Mirror::note_loaded(const Key& key) {
  marks_of(key).note_loaded(key);
  left_out.erase(key.bytes);
}

// A key expires only with its row. A replica and a start repeat what a master has done.
void Mirror::on_mutation(const Mutation& mutation) {
  if (mutation.kind != Mutation::Kind::kRemoved || mutation.event == Event::kExpired ||
      mutation.db != 0 || !mutation.key.bytes.starts_with(prefix_of_map(store_.name)))
    return;
  if (server_.replication.is_replica.load() || !(has_stream.load() || server_.lifecycle.has_data()))
    return;
  if (!marks_of(mutation.key).expects_removals) note_lost(mutation.key);
}

// Whoever repeats the flush removes the age's record too, so that needs no record of its own.
void Mirror::on_flush(int db) {
  if (db != 0) return;
  progress.note_gap();
  progress.start_over();
  if (!server_.replica_set_records.get(record_name).empty())
    server_.replica_set_records.set(nullptr, record_name, {});
}

void Mirror::on_swap(int db_a, int db_b) {
  if (db_a == 0 || db_b == 0) on_flush(0);
}

// ---- the whole map

int64_t Mirror::max_stale_ms() const { return store_.freshness.max_stale_ms.load(); }

bool Mirror::holds(uint32_t slot) const {
  if (!server_.cluster.shows_slots()) return true;
  const SlotState state = server_.cluster.slots.state(slot);
  return slots.holds(slot, state) && !leaves_slot_to_target(state, store_.writes());
}

bool Mirror::serves_queries() const {
  const uint64_t role_epoch = server_.replication.role_epoch.load();
  const std::optional<int64_t> as_of_ms = progress.now().as_of_ms(role_epoch);
  return as_of_ms && monotonic_clock_ms() < *as_of_ms + max_stale_ms();
}

bool Mirror::needs_passes() const { return progress.now().age.needs_passes(max_stale_ms()); }

// A mirror that inherits no age may also lack the record of its predecessor's MAP.SYNC.
std::optional<int64_t> Mirror::undelivered_sync_us() {
  const uint64_t role_epoch = server_.replication.role_epoch.load();
  return syncs.undelivered_us({
      .role_epoch = role_epoch,
      .has_record = !server_.replica_set_records.get(sync_record_name).empty(),
      .trusts_record = progress.now().inherited_role_epoch == role_epoch ||
                       store_.tuning.always_keeps_age.load(),
      .now_us = monotonic_clock_us(),
      .max_stale_ms = max_stale_ms(),
  });
}

MirrorStats Mirror::stats() const {
  if (server_.replication.is_replica.load()) return {.state = MirrorState::kStandby};
  MirrorStats stats =
      progress.stats(server_.replication.role_epoch.load(), monotonic_clock_ms(), max_stale_ms());
  stats.compared_keys = compared_keys.load();
  stats.scanned_rows = scanned_rows.load();
  stats.left_out = left_out.count();
  stats.left_out_row = left_out.example();
  if (!has_stream.load()) {
    stats.state = MirrorState::kWaiting;
    stats.cause = "it has no change stream";
  }
  return stats;
}

}  // namespace cobnut
