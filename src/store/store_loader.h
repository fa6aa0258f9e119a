// Loads rows from the store of one map, for cache misses and for MAP.LOAD. Each of a few threads
// asks for up to 100 keys at a time. After a miss, the waiting client request puts the row into the
// keyspace (executor/stores/store_gate.h), so these threads need no shard lock for it.
#pragma once

#include <atomic>
#include <deque>
#include <vector>

#include "store/store_context.h"
#include "store/type_keeper.h"
#include "store_protocol/store_protocol.h"
#include "tier/state.h"

namespace cobnut::store {

class StoreLoader {
 public:
  static constexpr size_t kThreads = kLoadSessionsOfMapMax;

  explicit StoreLoader(StoreContext& context) : context_(context) {}

  // Runs loader thread `index` until the store stops. The first thread also pings a failing store
  // once a second, and the last one also serves MAP.LOAD.
  void run(size_t index);

  // -- Any thread may call the remaining public functions.
  bool submit(FetchPointer load);  // Queues a load. Returns false if the queue is full.
  void wake();
  bool begin_fill();  // Starts MAP.LOAD. Returns false if one is running already.
  bool is_filling() const { return is_filling_.load(); }
  // Returns false until this node has locked the previous master out of the store. Loads wait for
  // that, because a late write of that master would make their rows stale (O7).
  bool may_ask() const;

 private:
  static constexpr size_t kQueryKeysMax = 100;
  static constexpr size_t kQueuedMax = 100'000;

  bool may_fill() const;
  bool is_failing() const;
  std::vector<FetchPointer> next_query();
  void ask(StoreLink& link, std::span<const FetchPointer> loads);
  bool may_be_key_specific(StoreLink& link, std::span<const FetchPointer> loads,
                           const StoreFailure& failure) const;
  void note_failure(const Fetch& load, const StoreFailure& failure);
  void answer(Fetch& load, StoreRow row, std::string error) const;
  // The progress of one MAP.LOAD.
  struct Fill {
    std::string cursor = "0";
    uint64_t failed_rows = 0;
    std::string last_cause;
  };
  bool fill_page(StoreLink& link, Fill& fill);
  std::vector<FetchPointer> begin_loads(std::span<const std::string> keys);
  bool keep_rows(std::span<const FetchPointer> loads);
  tier::Room keep_while_room(std::span<const FetchPointer>& left, Effects* effects);

  StoreContext& context_;
  TypeKeeper types_{context_};
  std::atomic<bool> is_filling_{false};
  Mutex mutex_;
  std::deque<FetchPointer> queued_ GUARDED_BY(mutex_);
  std::string failed_key_ GUARDED_BY(mutex_);  // the key of the last failed load
};

}  // namespace cobnut::store
