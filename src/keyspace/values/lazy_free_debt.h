// Applies backpressure to lazy freeing. Threads that drop large values have to free them too, if
// the background work falls behind or cannot run. That happens in a pipeline, a script, a loader or
// a scratch keyspace.
//
// The "debt" is the net growth of collections and long strings while dropped values wait to be
// freed. While the debt is positive, an allocation first frees as many waiting bytes of its shard
// as it allocates. Likewise, dropping a value frees as many bytes as it adds to the queue. So if a
// value is built and dropped repeatedly, only one copy waits at a time, even if the shard differs
// each time. A drop frees nothing if no such growth came before it.
//
// The process has a single LazyFreeDebt, which any thread may use. Races only make the debt
// inexact. Cost: one load for each allocation and release, and an atomic addition while values
// wait.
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

  // Counts bytes that were dropped and can be freed. It also caps the debt at the number of bytes
  // that were already waiting.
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
