// Asks the store of one map for the keys that clients miss, and fills the map for MAP.LOAD. A few
// threads each ask one question of up to 100 keys at a time. They never touch a shard for a miss:
// the request that waits takes the answer into the keyspace (executor/stores/store_gate.h).
#pragma once

#include <atomic>
#include <deque>
#include <vector>

#include "store/store_context.h"

namespace cobnut::store {

class StoreLoader {
 public:
  static constexpr size_t kThreads = 4;

  explicit StoreLoader(StoreContext& context) : context_(context) {}

  // The first thread also tries a failing store once a second. The last one also fills the map.
  void run(size_t index);

  // -- any thread
  bool submit(LoadPointer load);
  void wake();
  void wake_all();
  bool begin_fill();
  bool is_filling() const { return is_filling_.load(); }

 private:
  static constexpr size_t kQuestionKeys = 100;
  static constexpr size_t kQueuedMax = 100'000;

  bool may_ask() const;
  bool is_failing() const;
  std::vector<LoadPointer> next_question();
  void ask(StoreLink& link, std::span<const LoadPointer> loads);
  void answer(Load& load, Row row, std::string error) const;
  bool fill_page(StoreLink& link, std::string& cursor);
  std::vector<LoadPointer> begin_loads(std::span<const std::string> keys);
  bool keep_rows(std::span<const LoadPointer> loads);

  StoreContext& context_;
  Bell bell_;
  std::atomic<bool> is_filling_{false};
  Mutex mutex_;
  std::deque<LoadPointer> queued_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::store
