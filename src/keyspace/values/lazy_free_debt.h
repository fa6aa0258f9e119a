// Makes the threads that drop large values free them, when the background does not keep up or does
// not run, as in a pipeline, a script, a loader or a scratch keyspace.
//
// The debt is the net growth of collections and long strings while dropped values wait to be freed.
// While it is positive, an allocation first frees as many waiting bytes of its shard as it takes,
// and a drop frees as many as it adds. So a value that is built and dropped again and again waits
// only once, also in changing shards. A drop without such growth before it frees nothing.
//
// There is one account for the process. Any thread. Races only make the debt inexact. Cost: one
// load for each allocation and release, and an atomic addition while values wait.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace cobnut {

class alignas(64) LazyFreeDebt {
 public:
  bool values_wait() const { return waiting_.load(std::memory_order_relaxed) != 0; }
  bool is_due() const { return values_wait() && debt_.load(std::memory_order_relaxed) > 0; }

  // Counts bytes that were dropped and can be freed. The debt never exceeds what waited before.
  void add_waiting(size_t bytes) {
    if (bytes == 0) return;
    const auto before = static_cast<int64_t>(waiting_.fetch_add(bytes, std::memory_order_relaxed));
    debt_.store(std::clamp<int64_t>(debt_.load(std::memory_order_relaxed), 0, before),
                std::memory_order_relaxed);
  }
  void remove_waiting(size_t bytes) {
    if (bytes != 0) waiting_.fetch_sub(bytes, std::memory_order_relaxed);
  }

  void note_allocated(size_t bytes) {
    if (values_wait()) debt_.fetch_add(static_cast<int64_t>(bytes), std::memory_order_relaxed);
  }
  void note_freed(size_t bytes) {
    if (values_wait()) debt_.fetch_sub(static_cast<int64_t>(bytes), std::memory_order_relaxed);
  }

 private:
  std::atomic<size_t> waiting_{0};
  std::atomic<int64_t> debt_{0};
};

inline constinit LazyFreeDebt lazy_free_debt;

}  // namespace cobnut
