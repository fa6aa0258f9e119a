#include "search_service/index_view.h"

#include <algorithm>
#include <array>
#include <numeric>

#include "base/clock.h"
#include "base/errors.h"
#include "keyspace/cold/materialized_entry.h"
#include "keyspace/cold/unreadable_value.h"
#include "search/explain/profiler.h"
#include "search/match/listings.h"
#include "search_service/covered_stores.h"
#include "server_state/stores.h"

namespace cobnut::search_service {
namespace {

// A chunk that was taken has to be published, also if its query fails meanwhile.
class PacedBudget final : public search::Budget {
 public:
  explicit PacedBudget(SearchTask& task) : task_(task) { task.defer_charges(); }
  ~PacedBudget() override { task_.resume_charges(); }

 private:
  void checkpoint() override { task_.step(kUnitsPerCheckpoint); }
  SearchTask& task_;
};

constexpr size_t kRowsAtOnce = 16;  // a query locks the shards of this many rows in one step

Timestamp timestamp_of_read(const SearchTask& task, std::span<Shard* const> shards) {
  int64_t clock_ms = INT64_MIN;
  for (const Shard* shard : shards) clock_ms = std::max(clock_ms, shard->keyspace.clock_ms());
  if (!task.may_yield()) return {clock_ms, task.now_ms()};
  return timestamp_now(std::max(monotonic_clock_ms(), clock_ms));
}

// In FT.HYBRID a tag only filters. No other command peeks at rows in the order of their scores, and
// nothing else tells its requests apart when they come from another node.
bool is_for_fusion(const search::Selection& selection, RowAccess access) {
  return access == RowAccess::kPeek && selection.order == search::Selection::Order::kRank;
}

// Shows the console a search that has waited long for its index.
class LongIndexWait {
 public:
  LongIndexWait() = default;
  LongIndexWait(const LongIndexWait&) = delete;
  LongIndexWait& operator=(const LongIndexWait&) = delete;
  ~LongIndexWait() {
    if (count_ != nullptr) count_->set(count_->get() - 1);
  }

  void update(const Task& task) {
    if (count_ != nullptr || !task.may_yield() || task.elapsed_us() < kLongWaitMs * 1000) return;
    LoopCounters& counters = task.request().session->info().home->counters;
    count_ = &counters.long_waits[static_cast<size_t>(WaitKind::kIndex)];
    count_->add();
  }

 private:
  Counter* count_ = nullptr;
};

// Waits briefly for those stores whose types nobody has asked for yet. That concerns the first
// index over a map that is no mirror. A mirror has its types before its first row.
void await_types(SearchTask& task, const search::Definition& definition,
                 std::span<const StorePointer> stores) {
  constexpr int64_t kTypesMostMs = 2000;
  if (stores.empty() || definition.on != search::KeyType::kHash || !task.may_yield() ||
      task.server.replication.is_replica.load())
    return;
  const int64_t now_ms = monotonic_clock_ms();
  const int64_t until_ms = now_ms + std::min(kTypesMostMs, (task.deadline_ms() - now_ms) / 4);
  for (const StorePointer& store : stores) {
    const auto lacks_types = [&] {
      return !store->has_asked_types.load() && store->has_typed_columns() &&
             !store->source.mirrors && store->load_outage().empty() &&
             std::ranges::count(definition.tables, prefix_of_map(store->name),
                                &search::TypedTable::prefix) == 0;
    };
    while (task.ok() && lacks_types() && monotonic_clock_ms() < until_ms) {
      store->is_indexed.store(true);
      const SignalPointer change = store->next_change();
      if (lacks_types()) task.await(WaitKind::kStore, *change, until_ms);
    }
  }
}

}  // namespace

// A search thread takes longer to wake than a few documents take to build.
void catch_up(SearchTask& task, LiveIndex& index) {
  ChangeQueue& queue = index.queue;
  const uint64_t end = queue.appended();
  const auto lags = [&] { return queue.published() < end && index.is_live() && task.ok(); };
  const auto filter =
      task.may_yield() ? ChangeQueue::ChunkFilter::kSmall : ChangeQueue::ChunkFilter::kAny;
  while (lags()) {
    if (PacedBudget budget(task); queue.build_next(filter, budget)) continue;
    if (!task.may_yield()) return;
    const SignalPointer progress = queue.next_progress();
    task.indexes.workers.wake();
    if (lags()) task.await(WaitKind::kIndex, *progress);
  }
}

// ---- the snapshot

// A follower drops keys before it opens its gate. So the gates come before the queue.
IndexView::IndexView(SearchTask& task, IndexPointer index) : task_(task), index_(std::move(index)) {
  const search::StageTimer timer(task.profiler, search::stages::kWaiting);
  const std::vector<StorePointer> stores = covered_stores(task.server, index_->definition());
  for (const StorePointer& store : stores)
    writes_through_ |= store->source.write == StoreWrite::kThrough && store->mirror == nullptr;
  writes_through_ &= task.may_yield() && !task.server.replication.is_replica.load();
  await_types(task, index_->definition(), stores);
  constexpr int kAttemptsMax = 3;
  int attempts = 0;
  do {
    gate_.pass(stores);
    if (task.ok()) task.may_yield() ? take_snapshot() : take_private_snapshot();
  } while (gate_.has_lost_keys() && ++attempts < kAttemptsMax);
  if (attempts < kAttemptsMax) gate_.rely_on_snapshot();
}

void IndexView::take_snapshot() {
  do {
    await_backfill();
    catch_up(task_, *index_);
  } while (task_.ok() && follow_alter());
  task_.depend_on(index_);
  task_.admit();
  batch_ = index_->queue.published();
  snapshot_ = index_->index.snapshot();
}

// True: FT.ALTER or a column's new type has put another index in this one's place. The old fields
// keep their numbers.
bool IndexView::follow_alter() {
  if (index_->lifecycle() != LiveIndex::Lifecycle::kSuperseded) return false;
  index_ = index_->successor();
  return true;
}

// Only an empty queue tells whether the index fits, since the queue counts too.
void IndexView::await_backfill() {
  constexpr int64_t kLookMs = 10;
  const auto waits = [&] { return index_->is_backfilling() && index_->is_live() && task_.ok(); };
  if (!waits()) return;
  const uint64_t stalls_before = index_->stalls().count;
  index_->retry_now();
  LongIndexWait long_wait;
  while (waits()) {
    long_wait.update(task_);
    if (LiveIndex::Stalls stalls = index_->stalls(); stalls.count > stalls_before)
      return task_.fail(std::move(stalls.last_error));
    task_.indexes.follow_options();
    if (index_->queue.bytes() == 0 && task_.indexes.workers.is_out_of_memory())
      return task_.fail("OOM the index does not fit under maxmemory, so its backfill rests");
    const SignalPointer progress = index_->queue.next_progress();
    if (waits()) task_.await(WaitKind::kIndex, *progress, monotonic_clock_ms() + kLookMs);
  }
}

// No other query may see half a transaction, so its changes go into a segment of its own.
void IndexView::take_private_snapshot() {
  batch_ = index_->queue.appended();
  if (index_->is_backfilling()) return index_all_keys();
  catch_up(task_, *index_);
  snapshot_ = task_.indexes.private_snapshots.take(*index_, task_.effects(), task_);
  if (snapshot_ == nullptr && task_.ok()) index_all_keys();
}

// A transaction cannot wait for a backfill. It does without one while the database is small.
void IndexView::index_all_keys() {
  constexpr size_t kKeysMax = 1000;
  const ShardMap& shards = task_.server.shards;
  size_t keys = 0;
  for (const Shard* shard : shards) keys += shard->keyspace.size(0);
  if (keys > kKeysMax)
    return task_.fail("TRYAGAIN the index is backfilling, and a transaction or script cannot wait");
  ChangeQueue::Documents documents;
  task_.for_each_key(covered_keys(index_->definition()), [&](const ScannedKey& at) {
    documents.push_back(index_->extractor.extract(stored_key(at)));
    return task_.take(documents.back().bytes()) ? KeyScan::Next::kKey : KeyScan::Next::kStop;
  });
  const search::Index empty(std::make_shared<const search::Definition>(index_->definition()));
  snapshot_ = search::Overlay(empty, empty.snapshot()).add(documents, task_);
}

// ---- queries

search::ResultRows IndexView::find(const search::Selection& selection, const search::Slots* slots,
                                   RowAccess access) {
  if (!task_.ok()) return {};
  touches_ = access == RowAccess::kReturn && !task_.client.no_touch;
  search::LocalFinder local = finder(slots, !is_for_fusion(selection, access));
  search::ResultRows rows =
      access == RowAccess::kRetest ? local.retest(selection, task_) : local.find(selection, task_);
  end_query(selection);
  return rows;
}

void IndexView::stream(const search::Selection& selection, const search::Slots* slots,
                       const search::LocalFinder::Consume& consume) {
  if (!task_.ok()) return;
  finder(slots).stream(selection, task_, consume);
  end_query(selection);
}

search::LocalFinder IndexView::finder(const search::Slots* slots, bool scores_tags) {
  return search::LocalFinder({index_->definition(), index_->extractor, snapshot_, *this,
                              task_.now_ms(), slots, scores_tags, task_.profiler});
}

void IndexView::end_query(const search::Selection& selection) {
  const search::StageTimer timer(task_.profiler, search::stages::kWaiting);
  await_tickets();
  if (task_.admit()) index_->count_use(selection.options.dialect);
}

std::vector<std::string> IndexView::tag_values(search::FieldNumber field,
                                               const search::Slots* slots) {
  if (!task_.ok()) return {};
  return search::tag_values(snapshot_, field, task_.now_ms(), slots, task_);
}

// ---- keys

void touch_keys(SearchTask& task, std::span<const std::string> names) {
  std::vector<Position> positions;
  for (size_t i = 0; i < names.size() && task.step(4); i++)
    positions.push_back(Key(names[i]).position);
  std::ranges::sort(positions);
  const ShardMap& shards = task.server.shards;
  ReadContext reading(task.server.counters[0]);  // it counts nothing there
  for (auto next = positions.begin(); next != positions.end() && task.ok();) {
    Shard& shard = shards.of(*next);
    task.with_shared_lock(
        shards.all().subspan(shard.lock.id(), 1), [&](std::span<Shard* const> locked) {
          reading.begin(timestamp_of_read(task, locked));
          do {
            reading.visit_position(shard.keyspace, 0, *next++, [](const Entry&) {});
          } while (next != positions.end() && &shards.of(*next) == &shard && !task.is_slice_over());
        });
  }
}

void IndexView::read(std::span<const search::KeyId> ids, Purpose purpose, const Visit& visit) {
  constexpr size_t kSortedMax = 1024;  // at once, in 50 us
  std::vector<size_t> order;
  for (size_t first = 0; first < ids.size() && task_.ok(); first += kSortedMax) {
    order.resize(std::min(kSortedMax, ids.size() - first));
    std::iota(order.begin(), order.end(), first);
    std::ranges::sort(order, {}, [&](size_t at) { return ids[at].position; });
    for (Reads reads{ids, order, purpose, visit}; !reads.left.empty() && task_.ok();) {
      read_next_shards(reads);
      if (reads.left.empty() || reads.ahead.is_full() || !task_.ok()) read_deferred(reads);
    }
  }
}

// Among many shards each row has its own. So one step shares several, but at most a 16th of all.
void IndexView::read_next_shards(Reads& reads) {
  const ShardMap& shards = task_.server.shards;
  const size_t left = reads.left.size(), most = std::max<size_t>(shards.size() / 16, 1);
  std::array<Shard*, kRowsAtOnce> wanted{};
  size_t count = 0;
  for (size_t i = 0; i < std::min(left, kRowsAtOnce) && count < most; i++) {
    Shard& shard = shards.of(reads.ids[reads.left[i]].position);
    if (count > 0 && wanted[count - 1] == &shard) continue;
    shard.prefetch_fields(LockMode::kShared);
    wanted[count++] = &shard;
  }
  task_.with_shared_lock({wanted.data(), count}, [&](std::span<Shard* const> locked) {
    read_in(locked, LockMode::kShared, reads);
  });
  const auto shard_at = [&](Position at) { return shards.all().subspan(shards.index_of(at), 1); };
  if (reads.left.size() == left && task_.ok()) {
    const auto shard = shard_at(reads.next().position);
    task_.with_lock(shard, [&](Effects*) { read_in(shard, LockMode::kExclusive, reads); });
  }
  for (const std::string& name : std::exchange(reads.damaged, {})) {
    const Key key(name);
    task_.with_lock(shard_at(key.position),
                    [&](Effects*) { evict_damaged(shards.of(key.position).keyspace, key); });
  }
}

void IndexView::read_deferred(Reads& reads) {
  task_.load(reads.ahead);
  Reads again{reads.ids, reads.deferred, reads.purpose, reads.visit, true};
  while (!again.left.empty() && task_.ok()) read_next_shards(again);
  reads.deferred.clear();
  reads.ahead.clear();
  task_.resume_charges();
}

// Lets the cache misses of the next rows overlap. REQUIRES: their shards are shared, up to `last`.
void IndexView::prefetch_rows(const Reads& reads, const Shard& last) const {
  const ShardMap& shards = task_.server.shards;
  const auto for_rows = [&](const auto& stage) {
    for (const size_t at : reads.left.first(std::min(reads.left.size(), kRowsAtOnce))) {
      const Position position = reads.ids[at].position;
      if (shards.index_of(position) > last.lock.id()) return;
      stage(shards.of(position).keyspace, position);
    }
  };
  for_rows([](const Keyspace& keyspace, Position) { keyspace.prefetch_table(0); });
  for_rows([](const Keyspace& keyspace, Position at) { keyspace.prefetch_root(0, at); });
  for_rows([](const Keyspace& keyspace, Position at) { keyspace.prefetch_line(0, at); });
  for_rows([](const Keyspace& keyspace, Position at) {
    const Handle handle = keyspace.likely_entry(0, at);
    if (handle != kNoHandle) keyspace.prefetch_entry(handle, false);
  });
}

// Reads the next keys that lie in these shards, for the rest of the slice. A ticket changes the
// outbox, so a reader stops at a shard in which a row may need one.
void IndexView::read_in(std::span<Shard* const> locked, LockMode mode, Reads& reads) {
  const ShardMap& shards = task_.server.shards;
  if (locked.size() > 1) prefetch_rows(reads, *locked.back());
  const Timestamp now = timestamp_of_read(task_, locked);
  reading_.begin(now);
  reading_.begin_command(touches_ && reads.purpose != Purpose::kPeek && !reads.are_loaded);
  do {
    Shard& shard = shards.of(reads.next().position);
    if (writes_through_ && mode == LockMode::kShared && !shard.outbox.empty()) return;
    const bool has_changed = index_->has_changed_after(batch_, shard.lock.id());
    bool is_found = false;
    const auto visit_entry = [&](const Entry& entry) {
      const Key key(entry.key(), reads.next().position);
      if (search::id_of(key) != reads.next()) return;
      is_found = true;
      const bool has_lost_fields = entry.next_deadline_ms() < now.unix_ms;
      read_key(shard, reads, {key, entry, now.unix_ms}, has_changed || has_lost_fields);
    };
    reading_.visit_position(shard.keyspace, 0, reads.next().position, std::cref(visit_entry));
    if (!is_found) gate_.note_missing_key();
    reads.left = reads.left.subspan(1);
  } while (!reads.left.empty() &&
           shards.index_of(reads.next().position) <= locked.back()->lock.id() && task_.ok() &&
           !task_.is_slice_over() && !reads.ahead.is_full());
}

void IndexView::read_key(Shard& shard, Reads& reads, const search::StoredKey& key,
                         bool may_differ) {
  const bool lacks_value = key.entry.is_cold() && (reads.purpose != Purpose::kName || may_differ);
  if (lacks_value && task_.may_yield() && !reads.are_loaded) {
    task_.defer_charges();  // other requests may wait for the memory of these loads
    reads.ahead.add(shard.keyspace, key.entry);
    return reads.deferred.push_back(reads.left[0]);
  }
  if (writes_through_ && reads.purpose != Purpose::kPeek) take_ticket(shard, key.key);
  if (!lacks_value) return reads.visit(reads.left[0], key, may_differ);
  if (const MaterializedEntry whole(shard.keyspace, key.entry); whole) {
    reads.visit(reads.left[0], {key.key, *whole, key.now_ms}, may_differ);
  } else if (whole.fault() == tier::Fault::kDamaged && task_.may_yield()) {
    reads.damaged.emplace_back(key.key.bytes);
    gate_.note_missing_key();
  } else {
    task_.fail(UnreadableValue(key.key.bytes, whole.fault()).error());
  }
}

// The query has passed over the key, so it fails unless the key is gone. The value is read again,
// since a write may have replaced it while the shard was free.
void IndexView::evict_damaged(Keyspace& keyspace, const Key& key) {
  const Entry* const entry = keyspace.reader(0).find(key);
  if (entry == nullptr) return;
  const tier::Fault fault = MaterializedEntry(keyspace, *entry).fault();
  if (fault == tier::Fault::kNone)
    return task_.fail(UnreadableValue(key.bytes, tier::Fault::kDamaged).error());
  if (const UnreadableValue unread(key.bytes, fault); !unread.evict(keyspace, 0))
    task_.fail(unread.error());
}

// O10: a row waits until the store has the write that it shows.
void IndexView::take_ticket(Shard& shard, const Key& key) {
  const Store* const store = task_.server.maps.store_of_key(0, key.bytes);
  if (store == nullptr || store->source.write != StoreWrite::kThrough || store->mirror != nullptr ||
      shard.outbox.unsent(key.bytes) == nullptr)
    return;
  request_wait_.tickets.push_back(shard.outbox.ticket(key));
  request_wait_.tickets_until_ms = monotonic_clock_ms() + store->tuning.timeout_ms.load();
}

void IndexView::await_tickets() {
  if (request_wait_.tickets.empty()) return;
  task_.server.stores.wake_all();
  while (Signal* const ticket =
             task_.ok() ? request_wait_.next_ticket(monotonic_clock_ms()) : nullptr)
    task_.await(WaitKind::kStore, *ticket, request_wait_.tickets_until_ms);
  if (std::string error = request_wait_.tickets_error(); !error.empty())
    task_.fail(std::move(error));
}

}  // namespace cobnut::search_service
