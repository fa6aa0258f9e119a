// An index that follows the keys of this server. Writers and its backfill copy the indexed fields
// into its queue while they hold the key's shard, so neither overtakes the other (X2).
// Any thread, unless a function says otherwise.
#pragma once

#include <array>
#include <atomic>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "command_api/changes/effects.h"
#include "executor/tasks/key_scan.h"
#include "search/document/extractor.h"
#include "search/info.h"
#include "search_service/change_queue.h"
#include "search_service/document_count.h"
#include "search_service/earlier_documents.h"

namespace cobnut::search_service {

struct ChangedKey {
  explicit ChangedKey(const Effects::Change& change);

  const Effects::Change* last;
  bool keeps_value;  // only its expiry or its flag against eviction has changed
};
using ChangedKeys = std::vector<ChangedKey>;  // in the order of the writes; a key may repeat

// Chooses the keys that an index covers. REQUIRES: the definition outlives the scan.
KeyScan::Plan covered_keys(const search::Definition& definition);
inline search::StoredKey stored_key(const ScannedKey& at) { return {at.key, at.entry, at.now_ms}; }

class LiveIndex : public std::enable_shared_from_this<LiveIndex> {
 public:
  enum class Start : uint8_t { kBackfill, kNoKeys, kSkipKeys };
  // `earlier` is nullptr, except after FT.ALTER SKIPINITIALSCAN.
  LiveIndex(Server& server, Backpressure& backpressure, search::Definition definition,
            search::Extractor its_extractor, Start start,
            std::unique_ptr<EarlierDocuments> earlier = nullptr);

  const search::Definition& definition() const { return *definition_; }
  // SKIPINITIALSCAN has left out keys that the index covers, or fields of its documents.
  bool lacks_keys() const { return lacks_keys_; }
  bool lacks_fields() const { return earlier_ != nullptr; }

  // -- REQUIRES: the shards of these changes are held
  void on_changes(ChangedKeys changes);  // REQUIRES: the index covers them
  // Adds what on_changes() would append now for the covered ones. The error is a reply.
  Status add_documents(std::span<const Effects::Change> changes, ChangeQueue::Documents& to) const;
  // Whether a key of this shard may have changed after this batch.
  // Unless the shard is held or shared, a write that has no reply yet may be missed.
  bool has_changed_after(uint64_t batch, size_t shard) const {
    return last_batches_[shard % kShardStripes].load() > batch || !is_live();
  }

  // -- the backfill
  bool is_backfilling() const {
    return has_missed_write_.load() || backfilled_shards_.load() < server_.shards.size();
  }
  // Whether the index may still lack documents of its backfill (X9).
  bool is_incomplete() const {
    return is_backfilling() || queue.published() < last_backfill_batch_.load();
  }
  // What the backfill makes of a key. REQUIRES: its shard is held or shared.
  search::Document backfilled(const search::StoredKey& key) const;
  // Its walk also runs when a vector field needs floats. No query waits for that.
  bool has_keys_to_read() const {
    return is_backfilling() || is_refining_.load() || index.lacks_floats();
  }
  // Works for some slices, while the queue has at most so many bytes. False: it could do nothing
  // now. REQUIRES: the thread is no loop.
  bool backfill(size_t queue_bytes_max);
  // It stalls at a cold value that it cannot read, and tries that again from time to time (X6).
  struct Stalls {
    uint64_t count = 0;
    std::string last_error;  // a reply
  };
  Stalls stalls() const;
  void retry_now() { retry_at_ms_.store(0); }

  // -- the end. An index that has ended gets no more changes
  enum class Lifecycle : uint8_t {
    kLive,
    kSuperseded,  // an index with more fields replaces it. Its queries may finish
    kDropped,     // it was dropped, or its keys were replaced. Its queries fail
  };
  Lifecycle lifecycle() const { return lifecycle_.load(); }
  bool is_live() const { return lifecycle() == Lifecycle::kLive; }
  // `successor` may be nullptr. REQUIRES: all shards are held.
  void end(std::shared_ptr<LiveIndex> successor);
  std::shared_ptr<LiveIndex> successor() const { return successor_; }  // REQUIRES: kSuperseded

  // -- for FT.INFO and INFO
  void count_use(int dialect);
  void count_work(int64_t us) { indexing_us_ += us; }
  search::IndexState state() const;  // without the cursors and out_of_memory
  SearchIndexStats stats() const;

 private:
  static constexpr size_t kShardStripes = 128;

  Result<search::Document> document_of(const ChangedKey& changed) const;
  void note_failure(Bytes key, const search::Document& document);
  bool is_rewritten(const Key& key) const;
  void prepare_slice();
  void backfill_slice();  // REQUIRES: it is held, and its changes are recorded
  void refine_slice();
  void stall(const std::string& error);

  Server& server_;
  const std::shared_ptr<const search::Definition> definition_;
  const std::unique_ptr<EarlierDocuments> earlier_;
  const bool lacks_keys_;

 public:
  const search::Extractor extractor;
  search::Index index{definition_};
  ChangeQueue queue;
  ShardCounts shard_counts;

 private:
  // The last batch with a change, by shard modulo the size. The holder of a shard raises it.
  std::array<std::atomic<uint64_t>, kShardStripes> last_batches_{};
  std::atomic<Lifecycle> lifecycle_{Lifecycle::kLive};
  std::shared_ptr<LiveIndex> successor_;

  std::atomic<bool> is_walking_{false};  // the thread that sets it owns scan_
  std::optional<KeyScan> scan_;
  std::atomic<size_t> backfilled_shards_;
  std::atomic<uint64_t> last_backfill_batch_{0};
  std::atomic<bool> keeps_earlier_{earlier_ != nullptr};  // until the backfill has to begin again
  std::atomic<bool> has_missed_write_{false};             // so the backfill has to begin again
  std::atomic<bool> is_refining_{false};                  // a walk for floats is under way
  std::atomic<int64_t> retry_at_ms_{0};                   // monotonic

  std::array<std::atomic<uint64_t>, 4> uses_{};  // by dialect
  std::atomic<int64_t> indexing_us_{0};
  mutable Mutex mutex_;
  Stalls stalls_ GUARDED_BY(mutex_);
  uint64_t failures_ GUARDED_BY(mutex_) = 0;
  std::string last_error_ GUARDED_BY(mutex_), last_error_key_ GUARDED_BY(mutex_);
};
using IndexPointer = std::shared_ptr<LiveIndex>;

// Whether these changes have flushed database 0, or put another in its place.
bool replaces_all_keys(std::span<const Effects::Change> changes);

inline bool concerns_indexes(const Effects::Change& change) {
  return change.db == 0 && change.kind != Mutation::Kind::kNotice;
}

}  // namespace cobnut::search_service
