#include "store/follow/mirror_batch.h"

#include <algorithm>
#include <forward_list>
#include <utility>

#include "base/clock.h"
#include "base/text.h"
#include "executor/eviction/eviction_round.h"
#include "executor/stores/outbox_records.h"
#include "executor/stores/write_basis.h"
#include "store/store_program.h"

namespace cobnut::store {
namespace {

std::string error_of(const Key& key, const std::string& cause) {
  return "key '" + printable(key.bytes, 100) + "': " + cause;
}

// Returns true if the row is at most slightly larger than the old one, as when a counter gets
// another digit. Such an update is allowed even when memory is full.
bool is_about_as_large(const StoreRow& row, const std::optional<StoreRow>& old) {
  constexpr size_t kSlackBytes = 16;
  return old && row.bytes() <= old->bytes() + kSlackBytes;
}

}  // namespace

std::vector<Key> sorted_keys(std::span<const std::string> names) {
  std::vector<Key> keys(names.begin(), names.end());
  std::ranges::sort(keys, {}, &Key::position);
  keys.erase(std::ranges::unique(keys, {}, &Key::bytes).begin(), keys.end());
  return keys;
}

// A client's write may cancel a load, so a key can need several attempts.
bool MirrorBatch::run(std::span<const std::string> names) {
  constexpr int kAttemptsMax = 8;
  std::vector<Key> keys = sorted_keys(names);
  for (int attempt = 1; !keys.empty(); attempt++) {
    is_last_attempt_ = attempt == kAttemptsMax;
    const bool has_begun = begin_loads(keys);
    loader_.wake();
    cold_.load();
    if (!has_begun || !apply_loads()) return false;
    keys = std::exchange(cancelled_, {});
  }
  return true;
}

// Returns true if this batch may go on. A change of the node's role, a shutdown, or an invalidation
// of all the map's keys (F4) aborts it.
bool MirrorBatch::is_current(int64_t now_ms) const {
  return store_.is_open(role_epoch_, now_ms) && mirror_.progress.resets() == resets_ &&
         server_.replication.role_epoch.load() == role_epoch_ && !context_.stops.load();
}

bool MirrorBatch::begin_loads(std::span<const Key> keys) {
  loads_.clear();
  cold_.clear();
  bool has_all = true;
  const auto begin = [&](Shard& shard, const Key& key) {
    const Keyspace& keyspace = shard.keyspace;
    has_all = has_all && is_current(keyspace.clock_ms());
    if (!has_all || !mirror_.marks_of(key).begin_load(key.bytes)) return;
    FetchPointer& fetch = loads_.emplace_back(Load{key, nullptr}).fetch;
    if (!mirror_.keeps(key) || change_for_miss(shard.outbox, key.bytes, keyspace.now_ms())) return;
    fetch = std::make_shared<Fetch>(key.bytes, keyspace.clock_ms(), role_epoch_);
    fetch->wanted_until_ms.store(keyspace.clock_ms() +
                                 std::max(store_.tuning.timeout_ms.load(), kDriverLeastMs));
    prepare_reload(store_, shard, key, *fetch);
    has_all = loader_.submit(fetch);
    if (!has_all) return;
    shard.fetches.outdate(key.bytes);
    shard.fetches.add(fetch);
    const Entry* const entry = server_.tier != nullptr ? keyspace.reader(0).find(key) : nullptr;
    if (entry != nullptr) cold_.add(keyspace, *entry);
  };
  return for_each_locked(context_, keys, begin) && has_all;
}

// Inserts the loaded rows into memory, 100 at a time, while later rows are still loading. The
// inserts are posted to an event loop, because their memory check reads the server's options.
bool MirrorBatch::apply_loads() {
  constexpr size_t kSliceRows = 100;
  std::span<const Load> left = loads_;
  while (!left.empty()) {
    if (!is_current(monotonic_clock_ms())) return false;
    const std::span<const Load> slice = left.first(std::min(left.size(), kSliceRows));
    const auto is_asked = [](const Load& load) { return load.fetch && !load.fetch->has_fired(); };
    if (std::ranges::any_of(slice, is_asked)) {
      context_.mirror_thread.wait_for(std::chrono::milliseconds(10));
      continue;
    }
    std::vector<Shard*> shards;
    for (const Load& load : slice) {
      Shard* const shard = &server_.shards.of(load.key.position);
      if (shards.empty() || shards.back() != shard) shards.push_back(shard);
    }
    bool is_applied = false;
    const auto on_loop = [&](Effects* effects) {
      is_applied = apply_slice(slice, shards, effects);
    };
    post_with_shards(server_, shards, on_loop).wait();
    if (is_applied) {
      left = left.subspan(slice.size());
    } else {
      context_.mirror_thread.wait_for(std::chrono::milliseconds(1));
    }
  }
  return true;
}

// Inserts loaded rows into memory. Returns false, with nothing done, if writes are paused or the
// batch is aborted.
bool MirrorBatch::apply_slice(std::span<const Load> slice, std::span<Shard* const> shards,
                              Effects* effects) {
  constexpr size_t kCheckEveryBytes = 64 << 10;  // one slice of wide rows can fill the memory
  const Keyspace& first = shards[0]->keyspace;
  const bool awaits_index = server_.pauses.has(PauseReason::kIndexBehind) &&
                            !server_.search->keeps_up_with(slice[0].key.bytes);
  if (!is_current(first.clock_ms()) || !server_.leads(first.clock_ms()) || awaits_index ||
      server_.pauses_writes(first.clock_ms()) || server_.pauses.now().has_any_of(kMemoryPauses))
    return false;
  const ShardSet held(server_.shards, shards);
  Keys keys(server_.shards, 0, first.now_ms(), &held, effects);
  size_t checks_at_bytes = 0;
  for (const Load& load : slice) {
    if (row_bytes >= checks_at_bytes) {
      is_crowded_ = crowds_out_others();
      checks_at_bytes = row_bytes + kCheckEveryBytes;
    }
    if (load.fetch != nullptr) row_bytes += load.fetch->row.bytes();
    if (mirror_.marks_of(load.key).awaits_load(load.key.bytes)) apply(keys, load);
    Shard& shard = server_.shards.of(load.key.position);
    const bool is_unshared = load.fetch.use_count() == 2;  // held only by loads_ and the shard
    if (is_unshared && shard.fetches.find(load.key.bytes) == load.fetch)
      shard.fetches.cancel(load.key.bytes);
    shard.publish_memory();
  }
  return true;
}

// Stores one loaded row in its key, even if the database has changed the row again during the load.
// The loaded row still includes the change that triggered this load (F11).
void MirrorBatch::apply(Keys& keys, const Load& load) {
  const auto& [key, fetch] = load;
  Shard& shard = server_.shards.of(key.position);
  if (!mirror_.keeps(key)) {
    if (server_.maps.store_of_key(0, key.bytes) == &store_) drop_row(shard, key);
    mirror_.left_out.erase(key.bytes);
    return mirror_.marks_of(key).end_load(key.bytes);
  }
  const auto if_live = [&](const StoreRow& row) {
    return row.makes_key(keys.now_ms()) ? &row : nullptr;
  };
  if (const RowChange* const unsent = change_for_miss(shard.outbox, key.bytes, keys.now_ms())) {
    // A client's write has not reached the database yet, so it overrides the loaded row (O2).
    if (keys.peek(key)) {
      mirror_.marks_of(key).end_load(key.bytes);
    } else {
      put(keys, key, if_live(unsent->row));
    }
    return;
  }
  if (fetch == nullptr || (!fetch->is_outdated && shard.fetches.find(key.bytes) != fetch)) {
    if (is_last_attempt_) {
      drop_row(shard, key);
    } else {
      cancelled_.push_back(key);
    }
    return;
  }
  if (fetch->is_refused) return leave_out(keys, key, fetch->error);
  if (!fetch->error.empty())
    return fail(keys, key, MirrorState::kFailing, error_of(key, fetch->error));
  if (fetch->row.kind == StoreRow::Kind::kHash && fetch->row.texts.empty()) {
    mirror_.left_out.note_empty(key.bytes);
  } else {
    mirror_.left_out.erase(key.bytes);
  }
  std::forward_list<StoreRow> laid_over;
  const StoreRow* const row = if_live(row_with_pending(store_, *fetch, laid_over));
  shard.fetches.note_use(fetch);
  if (fetch->pending != nullptr) mark_entry_stale(shard, key);
  if (WriteBasis::matters_to(store_))
    WriteBasis(server_, store_, key).note_load(*fetch, row, false);
  put(keys, key, row);
}

// Makes the key equal to `row`, which is nullptr if the table has no such row.
void MirrorBatch::put(Keys& keys, const Key& key, const StoreRow* row) {
  const bool is_new = !keys.peek(key);
  if (row == nullptr) remove_unless_equal(server_, store_, key, nullptr);
  if (row == nullptr || (!is_new && equals_row(server_, store_, key, *row)))
    return mirror_.marks_of(key).end_load(key.bytes);
  if (is_new && is_crowded_)
    return fail(keys, key, MirrorState::kFull,
                "mirrors and indexes leave a tenth of maxmemory to other keys");
  Bytes error = admit_rows(server_, nullptr, keys, {&key, 1});
  if (!is_new && error.starts_with("OOM") &&
      is_about_as_large(*row, copy_of_key(server_, store_, key)))
    error = {};
  if (error.empty()) {
    const JoinedRecords joined(is_new ? nullptr : keys.effects());
    remove_unless_equal(server_, store_, key, nullptr);
    if (keep_row(server_, keys, key, *row, row->expiry_ms))
      return mirror_.marks_of(key).end_load(key.bytes);
    if (!is_new) mirror_.progress.note_gap();
    error = err::kOutOfMemory;
  }
  fail(keys, key, error.starts_with("OOM") ? MirrorState::kFull : MirrorState::kFailing, error);
}

// Skips a row whose content cannot be converted to a key, and counts it. If too many rows are
// skipped already, the load fails instead (F15).
void MirrorBatch::leave_out(Keys& keys, const Key& key, const std::string& cause) {
  if (!mirror_.left_out.note_refused(key.bytes, cause))
    return fail(keys, key, MirrorState::kFailing, error_of(key, cause));
  put(keys, key, nullptr);
}

// Returns true if unevictable memory, such as mirrored tables, has reached 90 % of the memory
// limit. New rows are then refused, so that one huge table does not block all other writes.
bool MirrorBatch::crowds_out_others() const {
  const uint64_t most = own_limit(server_) == 0 ? UINT64_MAX : data_limit(server_) / 10 * 9;
  const uint64_t used = server_.budget.used();
  if (used < most) return false;
  uint64_t movable = 0;
  for (const Shard* shard : server_.shards) movable += shard->entry_bytes.get();
  for (MapNumber map = 0; map < kMapNumbers; map++) {
    const Store* const store = server_.maps.store_of(map);
    if (store == nullptr || store->mirror == nullptr || server_.maps.in_force()[map].is_tiered)
      continue;
    for (const Shard* shard : server_.shards)
      movable = beyond(movable, shard->keyspace.maps().stats(map).bytes.get());
  }
  return beyond(used, movable) >= most;
}

// Records that a key's load has failed, so that it is retried. Queries keep seeing the old row, if
// there is one, and the map counts as ever staler until a retry succeeds.
void MirrorBatch::fail(Keys& keys, const Key& key, MirrorState why, Bytes error) {
  if (trouble == MirrorState::kWhole) {
    trouble = why;
    mirror_.progress.set_trouble(why, std::string(error));
  }
  failed.emplace_back(key.bytes);
  const ShardMarks::Failure failure = mirror_.marks_of(key).fail_load(key.bytes);
  if (failure == ShardMarks::Failure::kRepeated) return;
  const std::optional<StoreRow> old = copy_of_key(server_, store_, key);
  if (failure == ShardMarks::Failure::kFirst && old) return put_back(server_, keys, key, *old);
  remove_unless_equal(server_, store_, key, nullptr);
  mirror_.progress.note_gap();
}

}  // namespace cobnut::store
