// Sends the outbox of one map to its store, on a thread of its own. Write-through is write-behind
// without a delay, whose replies wait: there is one queue, one order and one retry.
//
// Each round sees to the session (writer_session.h), takes the next keys of a sweep (sweep.h),
// waits until their changes may be shown (O5), sends them, and settles their entries
// (retry_rules.h). A delete may have to wait (delete_order.h). One batch is under way at a time,
// and perhaps the slow write of one other key beside it (O4).
#pragma once

#include <atomic>
#include <optional>
#include <string>
#include <vector>

#include "store/delete_cascade.h"
#include "store/delete_order.h"
#include "store/retry_rules.h"
#include "store/store_context.h"
#include "store/sweep.h"
#include "store/write_through.h"
#include "store/writer_session.h"

namespace cobnut::store {

class StoreWriter {
 public:
  // `wake_loader`: called on the writer's thread when it has fenced, or has failed.
  StoreWriter(StoreContext& context, std::function<void()> wake_loader)
      : context_(context), server_(context.server), session_(context, std::move(wake_loader)) {}

  void run();       // rounds, until the store stops
  int64_t round();  // sends at most one batch, and returns how long to sleep

  // -- any thread
  void wake() { context_.writer_thread.wake(); }
  void retry();
  int64_t oldest_wait_ms() const;  // ignores the changes that are set aside

 private:
  static constexpr size_t kBatchBytes = 1 << 20;

  struct Unsent {
    Sweep::Step step;
    uint64_t number = 0;
    std::shared_ptr<const RowChange> change;  // nullptr: there is nothing to send any more
    TicketPointer after;                      // see ThroughState
    uint64_t next_number = 0;                 // no later change of the key is before this one
    uint64_t delete_number = 0;               // delete_number_of() its entry
    bool has_dropped_fields = false;
    RowWriteResult result;
    bool is_judged = false;  // it has passed, or has failed by itself
  };
  struct Batch {
    std::vector<Unsent> unsent;  // in the order of sending
    AwaitedPositions needs;
    uint64_t others_have_tried = 0;  // all changes of other maps up to this number
    // Store::first_deferred of all maps, and of those that wait for no write of this one
    uint64_t deferred = UINT64_MAX, unrelated_deferred = UINT64_MAX;
    int64_t cut_off_ms = 0;  // RetryState::slow_ms of its key; after sending, that of this try
    WriteLimits limits;
    int64_t began_us = 0;
    WriteAttempt attempt{};
    bool has_passed = false;      // at least one of its writes has passed
    bool is_key_specific = true;  // none of its failures speaks against the store
  };

  const OutboxUsage& outbox_usage() const;
  bool begin_sweep(uint64_t role_epoch, int64_t now_ms);
  void plan_shards(uint64_t role_epoch);
  void plan_deletes(uint64_t role_epoch);
  void publish_deferred(uint64_t first_delete);
  bool plan_slice(size_t index, uint64_t role_epoch, std::string& from);
  template <typename F>
  void for_each_entry(Batch& batch, uint64_t role_epoch, F f);
  bool is_sent_here(const OutboxEntry& entry, MapNumber map) const;
  Batch begin_batch() const;
  Batch collect(uint64_t role_epoch);
  bool await_needs(const AwaitedPositions& needs, uint64_t role_epoch);
  bool send(Batch& batch);
  void tend_slow_write();
  void finish(Batch& batch, uint64_t role_epoch);
  MaybeStoreFailure receive(Batch& batch);
  void note_delay(Batch& batch, const MaybeStoreFailure& failed, int64_t took_ms);
  void settle(Batch& batch, uint64_t role_epoch);
  void note_stored(OutboxEntry& entry, const Unsent& sent);
  static bool have_others_tried(const OutboxEntry& entry, const Unsent& sent, const Batch& batch);
  void note_failure(OutboxEntry& entry, const Unsent& sent, Batch& batch);
  void settle_entry(Shard& shard, const Key& key, Effects* effects);
  void plan_next(Batch& batch, const MaybeStoreFailure& failed);

  StoreContext& context_;
  Server& server_;
  std::atomic<bool> retries_{false};
  std::atomic<int64_t> oldest_ms_{INT64_MAX};

  // the writer's thread; times are monotonic
  WriterSession session_;
  Sweep sweep_;
  DeleteCascade cascade_{server_, context_.store};
  DeleteOrder deletes_{context_, sweep_};
  BatchSize size_;
  WaitBudget waits_;
  std::optional<Batch> slow_write_;  // it has one key, and occupies the session's first link
  uint64_t slow_role_epoch_ = 0;
  int64_t cascade_refreshed_ms_ = 0;
  PipelineOrder pipelines_;
  uint64_t swept_session_ = 0;
  int64_t planned_ms_ = 0;        // when the last sweep began
  int64_t swept_ms_ = 0;          // when the last one that took new entries began
  uint64_t swept_number_ = 0;     // Stores::last_number() of that time
  int64_t retries_since_ms_ = 0;  // since when this sweep has had only retries; 0: it has others
  uint64_t passed_sweep_ = 0;     // the last one in which the store has taken a write
  uint32_t failed_keys_ = 0;      // this many have failed for the first time since then
  uint32_t failed_batches_ = 0;   // in a row, for which the store may be to blame
  int64_t paused_until_ms_ = 0;
};

}  // namespace cobnut::store
