#include "search_service/live_index.h"

#include <algorithm>

#include "base/clock.h"
#include "executor/locks/shard_guard.h"
#include "keyspace/cold/materialized_entry.h"
#include "keyspace/cold/unreadable_value.h"
#include "search/document/key_content.h"

namespace cobnut::search_service {

using search::Document;

namespace {

constexpr int64_t kWalkRetryMs = 1000;

// Leaves the last change of each key, in the order of the writes.
void keep_last_changes(ChangedKeys& covered) {
  if (covered.size() < 2) return;
  const auto key_of = [](const ChangedKey& at) {
    return std::pair(at.last->key.position, at.last->key.bytes);
  };
  std::ranges::sort(covered, std::greater(),
                    [&](auto& at) { return std::pair(key_of(at), at.last); });
  auto kept = covered.begin();
  for (const ChangedKey& each : std::span(covered).subspan(1)) {
    if (key_of(each) != key_of(*kept)) *++kept = each;
    kept->keeps_value &= each.keeps_value;
  }
  covered.erase(kept + 1, covered.end());
  std::ranges::sort(covered, {}, &ChangedKey::last);
}

std::vector<search::KeyId> rewritten_keys(const ChangeQueue::Documents& batch) {
  std::vector<search::KeyId> ids;
  for (const Document& document : batch) {
    if (document.kind != Document::Kind::kRenewed) ids.push_back(document.id);
  }
  return ids;
}

}  // namespace

ChangedKey::ChangedKey(const Effects::Change& change)
    : last(&change),
      keeps_value(change.kind == Mutation::Kind::kExpiry || change.event == Event::kBless ||
                  change.event == Event::kUnbless) {}

LiveIndex::LiveIndex(Server& server, Backpressure& backpressure, search::Definition definition,
                     search::Extractor its_extractor, Start start,
                     std::unique_ptr<EarlierDocuments> earlier)
    : server_(server),
      definition_(std::make_shared<const search::Definition>(std::move(definition))),
      earlier_(std::move(earlier)),
      lacks_keys_(start == Start::kSkipKeys || (earlier_ != nullptr && earlier_->lack_keys())),
      extractor(std::move(its_extractor)),
      queue(index, server.budget, backpressure),
      backfilled_shards_(start == Start::kBackfill ? 0 : server.shards.size()) {}

void LiveIndex::end(IndexPointer successor) {
  successor_ = std::move(successor);
  lifecycle_.store(successor_ != nullptr ? Lifecycle::kSuperseded : Lifecycle::kDropped);
  queue.close();
}

// ---- writes

bool replaces_all_keys(std::span<const Effects::Change> changes) {
  return std::ranges::any_of(changes, [](const Effects::Change& change) {
    const bool is_swap = change.whole == Effects::Change::Whole::kSwapped;
    return change.is_whole() && (change.db == 0 || (is_swap && change.other_db == 0));
  });
}

// A new TTL needs no cold value, unless it brings a key into an index that has skipped it.
Result<Document> LiveIndex::document_of(const ChangedKey& changed) const {
  const Key& key = changed.last->key;
  const Keyspace& keyspace = server_.shards.of(key.position).keyspace;
  const Entry* const entry = keyspace.reader(0).with_expired().find(key);
  if (entry == nullptr || !search::has_type({key, *entry, keyspace.now_ms()}, definition_->on))
    return Document{.id = search::id_of(key)};
  if (entry->is_cold() && changed.keeps_value &&
      (!lacks_keys_ || index.contains(search::id_of(key)))) {
    return Document{.id = search::id_of(key),
                    .kind = Document::Kind::kRenewed,
                    .expiry_ms = entry->has_expiry() ? entry->expiry_ms() : Document::kNoExpiry};
  }
  const MaterializedEntry whole(keyspace, *entry);
  if (!whole) return Error{UnreadableValue(key.bytes, whole.fault()).error()};
  return extractor.extract({key, *whole, keyspace.now_ms()});
}

Status LiveIndex::add_documents(std::span<const Effects::Change> changes,
                                ChangeQueue::Documents& to) const {
  ChangedKeys covered;
  for (const Effects::Change& change : changes) {
    if (concerns_indexes(change) && definition_->covers(change.key.bytes))
      covered.emplace_back(change);
  }
  keep_last_changes(covered);
  for (const ChangedKey& changed : covered) {
    Result<Document> document = document_of(changed);
    RETURN_IF_ERROR(document);
    to.push_back(std::move(*document));
  }
  return Ok{};
}

void LiveIndex::on_changes(ChangedKeys changes) {
  keep_last_changes(changes);
  ChangeQueue::Documents batch;
  batch.reserve(changes.size());
  size_t evicted = 0;
  for (const ChangedKey& changed : changes) {
    const Key& key = changed.last->key;
    if (Result<Document> document = document_of(changed); document.ok()) {
      note_failure(key.bytes, batch.emplace_back(std::move(*document)));
    } else {
      keeps_earlier_.store(false);
      has_missed_write_.store(true);
      // Queries that are under way still find the old document, and test its row again (X4).
      batch.push_back({.id = search::id_of(key), .kind = Document::Kind::kRenewed});
    }
    evicted += changed.last->event == Event::kEvicted;
  }
  const std::vector<search::KeyId> rewritten = keeps_earlier_.load() && is_backfilling()
                                                   ? rewritten_keys(batch)
                                                   : std::vector<search::KeyId>();
  const uint64_t number = queue.append(std::move(batch), evicted);
  for (const search::KeyId id : rewritten) earlier_->note_write(*this, id, number);
  for (const ChangedKey& changed : changes) {
    const size_t shard = server_.shards.index_of(changed.last->key.position);
    std::atomic<uint64_t>& last = last_batches_[shard % kShardStripes];
    for (uint64_t seen = last.load(); seen < number && !last.compare_exchange_weak(seen, number);)
      continue;
  }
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

bool LiveIndex::backfill(size_t queue_bytes_max) {
  constexpr int64_t kTurnUs = 4 * TaskScheduler::kSliceUs;
  const auto may_go_on = [&] {
    const bool is_queue_full = queue.is_half_full() || queue.bytes() > queue_bytes_max;
    return has_keys_to_read() && is_live() && !(is_backfilling() && is_queue_full) &&
           monotonic_clock_ms() >= retry_at_ms_.load();
  };
  if (!may_go_on() || server_.lifecycle.phase() > Phase::kServing || is_walking_.exchange(true))
    return false;
  const int64_t deadline_us = monotonic_clock_us() + kTurnUs;
  while (may_go_on() && monotonic_clock_us() < deadline_us) {
    prepare_slice();
    if (try_with_shard(server_, scan_->shard(), [this] { backfill_slice(); })) continue;
    post_with_shard(server_, scan_->shard(), [self = shared_from_this()](ShardGuard& guard) {
      self->backfill_slice();
      guard.finish();
      self->is_walking_.store(false);
    });
    return false;
  }
  is_walking_.store(false);
  return true;
}

// Keys that have expired are visited too. A replica keeps them, and its clock may go back.
KeyScan::Plan covered_keys(const search::Definition& definition) {
  return {
      .expired = SlicedWalk::Expired::kVisited,
      .type = definition.on == search::KeyType::kHash ? Type::kHash : Type::kJson,
      .chooses = [&definition](int, Bytes key, const Entry&) { return definition.covers(key); }};
}

// Whether a write has given the key's document all fields since FT.ALTER SKIPINITIALSCAN.
bool LiveIndex::is_rewritten(const Key& key) const {
  return keeps_earlier_.load() && earlier_->is_rewritten(*this, search::id_of(key));
}

Document LiveIndex::backfilled(const search::StoredKey& key) const {
  return keeps_earlier_.load() ? earlier_->extract(key) : extractor.extract(key);
}

// is_backfilling() stays true throughout, by the order of the stores.
void LiveIndex::prepare_slice() {
  if (has_missed_write_.load()) {
    scan_.reset();
    backfilled_shards_.store(0);
    has_missed_write_.store(false);
    is_refining_.store(false);
  } else if (backfilled_shards_.load() == server_.shards.size()) {
    if (!is_refining_.exchange(true)) scan_.reset();
    queue.recount();
  }
  if (!scan_) scan_.emplace(server_.shards, covered_keys(*definition_));
  scan_->take_reads().load();
}

void LiveIndex::backfill_slice() {
  if (!is_live()) return;
  if (is_refining_.load()) return refine_slice();
  ChangeQueue::Documents batch;
  size_t bytes = 0;
  const Status read = scan_->run_slice([&](const ScannedKey& at) {
    if (is_rewritten(at.key)) return KeyScan::Next::kKey;
    batch.push_back(backfilled(stored_key(at)));
    note_failure(at.key.bytes, batch.back());
    bytes += batch.back().bytes();
    return bytes < ChangeQueue::kChunkBytes / 4 ? KeyScan::Next::kKey : KeyScan::Next::kSlice;
  });
  if (!batch.empty()) last_backfill_batch_.store(queue.append(std::move(batch)));
  backfilled_shards_.store(scan_->shard());
  if (scan_->is_done()) shard_counts.clear();
  if (!read.ok()) stall(read.error());
  if (!read.ok() || !is_backfilling()) queue.note_progress();
}

// Vectors that are still missing at the end belong to keys that have changed, or to a field that
// has begun later. The pause lets the former leave the index before another walk begins.
void LiveIndex::refine_slice() {
  const Status read = scan_->run_slice([this](const ScannedKey& at) {
    index.refine(extractor.extract(stored_key(at)));
    if (earlier_ != nullptr) index.refine(earlier_->old_fields.extract(stored_key(at)));
    return KeyScan::Next::kKey;
  });
  if (!read.ok()) return stall(read.error());
  if (!scan_->is_done()) return;
  retry_at_ms_.store(monotonic_clock_ms() + kWalkRetryMs);
  is_refining_.store(false);
}

void LiveIndex::stall(const std::string& error) {
  retry_at_ms_.store(monotonic_clock_ms() + kWalkRetryMs);
  const MutexLock lock(mutex_);
  stalls_ = {stalls_.count + 1, error};
  last_error_ = error;
  last_error_key_.clear();
}

LiveIndex::Stalls LiveIndex::stalls() const {
  const MutexLock lock(mutex_);
  return stalls_;
}

// ---- reports

void LiveIndex::count_use(int dialect) {
  uses_[static_cast<size_t>(dialect - 1)].fetch_add(1, std::memory_order_relaxed);
}

search::IndexState LiveIndex::state() const {
  search::IndexState state;
  const size_t done = has_missed_write_.load() ? 0 : backfilled_shards_.load();
  state.backfill_progress = static_cast<double>(done) / static_cast<double>(server_.shards.size());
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

SearchIndexStats LiveIndex::stats() const {
  const search::IndexStats stats = index.stats();
  return {.name = definition_->name,
          .documents = stats.documents,
          .bytes = queue.counted_bytes(),
          .failures = state().failures,
          .queue_bytes = queue.bytes(),
          .tail_vectors = stats.tail_vectors,
          .backfilling = is_backfilling()};
}

}  // namespace cobnut::search_service
