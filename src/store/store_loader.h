// Asks the store of one map for the keys that clients miss, and fills the map for MAP.LOAD. A few
// threads each send one query of up to 100 keys at a time. They never touch a shard for a miss:
// the request that waits takes the answer into the keyspace (executor/stores/store_gate.h).
#pragma once

#include <atomic>
#include <deque>
#include <vector>

#include "store/store_context.h"
#include "store_protocol/store_protocol.h"
#include "tier/state.h"

namespace cobnut::store {

class StoreLoader {
 public:
  static constexpr size_t kThreads = kLoadSessionsOfMapMax;

  explicit StoreLoader(StoreContext& context) : context_(context) {}

  // The first thread also tries a failing store once a second. The last one also fills the map.
  void run(size_t index);

  // -- any thread
  bool submit(FetchPointer load);
  void wake();
  bool begin_fill();
  bool is_filling() const { return is_filling_.load(); }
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
  std::atomic<bool> is_filling_{false};
  Mutex mutex_;
  std::deque<FetchPointer> queued_ GUARDED_BY(mutex_);
  std::string failed_key_ GUARDED_BY(mutex_);  // the last one that has failed by itself
};

}  // namespace cobnut::store
