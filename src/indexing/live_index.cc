#include "indexing/live_index.h"

#include <algorithm>

#include "base/clock.h"
#include "executor/held_shards.h"

namespace cobnut::indexing {

using search::Document;

LiveIndex::LiveIndex(Server& server, Backpressure& backpressure, search::Definition definition,
                     search::Extractor its_extractor, Start its_start)
    : server_(server),
      definition_(std::make_shared<const search::Definition>(std::move(definition))),
      extractor(std::move(its_extractor)),
      start(its_start),
      queue(index, server.budget, backpressure),
      last_batches_(server.shards.size()),
      backfilled_shards_(start == Start::kBackfill ? 0 : server.shards.size()) {}

void LiveIndex::end(IndexPointer successor) {
  successor_ = std::move(successor);
  life_.store(successor_ != nullptr ? Life::kSuperseded : Life::kDropped);
  queue.close();
}

// ---- writes

bool replaces_all_keys(const Effects& effects) {
  return std::ranges::any_of(effects.changes(), [](const Effects::Change& change) {
    const bool is_swap = change.whole == Effects::Change::Whole::kSwapped;
    return change.is_whole() && (change.db == 0 || (is_swap && change.other_db == 0));
  });
}

// The last change of each key, in the order of the writes.
LiveIndex::Changes LiveIndex::covered_changes(const Effects& effects) const {
  Changes covered;
  for (const Effects::Change& change : effects.changes()) {
    if (change.db == 0 && change.kind != Mutation::Kind::kNotice &&
        definition_->covers(change.key.bytes))
      covered.push_back(&change);
  }
  if (covered.size() < 2) return covered;
  const auto key_of = [](const Effects::Change* at) {
    return std::pair(at->key.position, at->key.bytes);
  };
  std::ranges::sort(covered, std::greater(), [&](auto* at) { return std::pair(key_of(at), at); });
  const auto has_same_key = [&](auto* one, auto* other) { return key_of(one) == key_of(other); };
  covered.erase(std::unique(covered.begin(), covered.end(), has_same_key), covered.end());
  std::ranges::sort(covered);
  return covered;
}

Document LiveIndex::document_of(const Key& key) const {
  const Keyspace& keyspace = server_.shards.of(key.position).keyspace;
  const Entry* const entry = keyspace.reader(0).with_expired().find(key);
  if (entry == nullptr) return {.id = search::id_of(key)};
  return extractor.extract({key, *entry, keyspace.now_ms()});
}

ChangeQueue::Documents LiveIndex::documents_of(const Effects& effects) const {
  ChangeQueue::Documents documents;
  for (const Effects::Change* change : covered_changes(effects))
    documents.push_back(document_of(change->key));
  return documents;
}

void LiveIndex::hear(const Effects& effects) {
  const Changes changes = covered_changes(effects);
  if (changes.empty()) return;
  ChangeQueue::Documents batch;
  batch.reserve(changes.size());
  size_t evicted = 0;
  for (const Effects::Change* change : changes) {
    batch.push_back(document_of(change->key));
    note_failure(change->key.bytes, batch.back());
    evicted += change->event == Event::kEvicted;
  }
  const uint64_t number = queue.append(std::move(batch), evicted);
  for (const Effects::Change* change : changes)
    last_batches_[server_.shards.index_of(change->key.position)] = number;
}

void LiveIndex::note_failure(Bytes key, const Document& document) {
  constexpr size_t kKeyBytesKept = 1024;
  if (document.kind != Document::Kind::kFailed) return;
  const MutexLock lock(mutex_);
  failures_++;
  last_error_ = document.error;
  last_error_key_ = key.substr(0, kKeyBytesKept);
}

// ---- the backfill

// A shard whose queue never ends is never free. So the holder of a busy shard runs the slice.
class LiveIndex::QueuedSlice final : public Job {
 public:
  QueuedSlice(IndexPointer index, Shard& shard, LoopPort& loop)
      : index_(std::move(index)), shard_(&shard), loop_(loop) {}

  void deliver() override { shard_->lock.push(this, loop_); }
  void run_held(ShardLock&, LoopPort&) override {
    advance_clocks({&shard_, 1});
    index_->backfill_slice(*shard_);
    index_->is_walking_.store(false);
    delete this;
  }

 private:
  const IndexPointer index_;
  Shard* const shard_;
  LoopPort& loop_;
};

bool LiveIndex::backfill() {
  constexpr int64_t kTurnUs = 4 * kSliceUs;
  const auto may_go_on = [this] { return is_backfilling() && is_live() && !queue.is_half_full(); };
  if (!may_go_on() || server_.lifecycle.phase() > Phase::kServing || is_walking_.exchange(true))
    return false;
  const int64_t deadline_us = monotonic_clock_us() + kTurnUs;
  while (may_go_on() && monotonic_clock_us() < deadline_us) {
    const std::span<Shard* const> shard = server_.shards.all().subspan(walk_.shard(), 1);
    const HeldShards held(server_, shard, nullptr);
    if (!held.entered()) {
      LoopPort& loop = *server_.loops[walk_.shard() % server_.loops.size()];
      loop.post(new QueuedSlice(shared_from_this(), *shard[0], loop));
      return false;
    }
    backfill_slice(*shard[0]);
  }
  is_walking_.store(false);
  return true;
}

void LiveIndex::backfill_slice(Shard& shard) {
  if (!is_live()) return;
  ChangeQueue::Documents batch;
  size_t bytes = 0;
  walk_.run_slice(shard, [&](const search::StoredKey& key) {
    batch.push_back(extractor.extract(key));
    note_failure(key.key.bytes, batch.back());
    bytes += batch.back().bytes();
    return bytes < ChangeQueue::kChunkBytes / 4;
  });
  if (!batch.empty()) queue.append(std::move(batch));
  backfilled_shards_.store(walk_.shard());
  if (!is_backfilling()) queue.note_progress();
}

// ---- reports

void LiveIndex::count_use(int dialect) {
  uses_[static_cast<size_t>(dialect - 1)].fetch_add(1, std::memory_order_relaxed);
}

search::IndexState LiveIndex::state() const {
  search::IndexState state;
  state.backfill_progress =
      static_cast<double>(backfilled_shards_.load()) / static_cast<double>(last_batches_.size());
  state.backfilling = state.backfill_progress < 1;
  state.indexing_ms = static_cast<double>(indexing_us_.load()) / 1000;
  for (size_t i = 0; i < uses_.size(); i++) {
    state.uses += uses_[i].load();
    state.dialects_used[i] = uses_[i].load() > 0;
  }
  const MutexLock lock(mutex_);
  state.failures = failures_;
  state.last_error = last_error_;
  state.last_error_key = last_error_key_;
  return state;
}

IndexFacts LiveIndex::facts() const {
  const search::IndexStats stats = index.stats();
  return {.name = definition_->name,
          .documents = stats.documents,
          .bytes = queue.counted_bytes(),
          .failures = state().failures,
          .queue_bytes = queue.bytes(),
          .tail_vectors = stats.tail_vectors,
          .backfilling = is_backfilling()};
}

}  // namespace cobnut::indexing
