// Sends the outbox of one map to its store, on a thread of its own. Write-through is write-behind
// without a delay, whose replies wait: there is one queue, one order and one retry.
//
// Each round takes over (O6), fences (O7), collects a batch, waits until its changes may be shown
// (O5), sends it, and settles its entries. Only one batch is under way at a time (O4).
#pragma once

#include <atomic>
#include <optional>
#include <string>
#include <vector>

#include "store/store_context.h"

namespace cobnut::store {

class StoreWriter {
 public:
  // `wake_loader`: called on the writer's thread when it has fenced, or has failed.
  StoreWriter(StoreContext& context, std::function<void()> wake_loader)
      : context_(context), server_(context.server), wake_loader_(std::move(wake_loader)) {}

  void run();

  // -- any thread
  void wake() { bell_.ring(); }
  void retry();
  bool lacks_column(Bytes field) const;

 private:
  static constexpr size_t kBatchKeys = 1000;
  static constexpr size_t kBatchBytes = 1 << 20;

  struct Unsent {
    std::string key;
    uint64_t number;
    std::shared_ptr<const RowChange> change;
    OutboxEntry::Answer answer = OutboxEntry::Answer::kNone;
    std::string cause;  // of a refusal
  };
  struct Batch {
    std::vector<std::pair<size_t, size_t>> shards;  // each with the end of its part of `unsent`
    std::vector<Unsent> unsent;
    size_t bytes = 0;
    AwaitedPositions needs;
    bool is_full() const { return unsent.size() >= kBatchKeys || bytes >= kBatchBytes; }
  };

  int64_t round(StoreLink& link);  // returns how long to sleep
  int64_t send_next_batch(StoreLink& link, uint64_t role, int64_t now_ms);
  void note_success();
  bool leads(uint64_t role) const;
  bool is_due(const OutboxLoad& load, int64_t now_ms) const;
  Failed fence(StoreLink& link, uint64_t role);
  std::string fence_name() const;
  Batch collect(uint64_t role);
  bool collect_from(Shard& shard, MapNumber map, Effects* effects, Batch& batch);
  bool await_needs(const AwaitedPositions& needs, uint64_t role);
  Failed send(StoreLink& link, std::span<Unsent> unsent);
  void settle(const Batch& batch, uint64_t role);
  void settle_entry(Shard& shard, const Key& key, Effects* effects);
  int64_t fail(const StoreFailure& failure);

  StoreContext& context_;
  Server& server_;
  const std::function<void()> wake_loader_;
  Bell bell_;
  std::atomic<bool> retries_{false};
  mutable Mutex mutex_;
  std::optional<std::vector<std::string>> columns_ GUARDED_BY(mutex_);  // sorted

  // the writer's thread; times are monotonic
  bool has_session_ = false;  // it has fenced on this connection, and has not failed since
  uint32_t failures_ = 0;     // in a row
  int64_t failed_ms_ = 0;
  int64_t swept_ms_ = 0;  // when the last sweep over all shards ended
  size_t shard_ = 0;      // where the sweep stands
  std::string from_;      // the next key there
};

}  // namespace cobnut::store
