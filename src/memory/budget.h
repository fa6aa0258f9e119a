// How many bytes all shards use together: what maxmemory limits. A thread adds the difference that
// its commands made when it unlocks a shard. So the check against maxmemory reads one word.
//
// With several threads a shard may use slack() bytes more than it has published, but never less. So
// few batches write to that word, and no key is evicted or refused too early. Background work
// publishes the rest. Any thread.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace cobnut {

class MemoryBudget {
 public:
  // delta: bytes used since this shard's last call, negative when it gave some back.
  void publish(int64_t delta) {
    if (delta != 0) used_.fetch_add(delta, std::memory_order_relaxed);
  }
  // Differs from the truth by at most the slack and one batch of each shard. If one shard has
  // published what it freed before another what it took, the sum may be negative: that counts as 0.
  size_t used() const {
    const int64_t used = used_.load(std::memory_order_relaxed);
    return used > 0 ? static_cast<size_t>(used) : 0;
  }

  int64_t slack() const { return slack_.load(std::memory_order_relaxed); }
  // All shards together get a thousandth of the limit. `limit` 0: there is none.
  void share_slack(size_t limit, size_t shards) {
    const size_t share = limit == 0 ? kSlackMax : std::min(limit / 1024 / shards, kSlackMax);
    slack_.store(static_cast<int64_t>(share), std::memory_order_relaxed);
  }

  // What the data leave of maxmemory, because the process has more gaps than it may
  // (main/memory_trimmer.h), or because long values arrive. Eviction goes that far. No write is
  // refused for it.
  size_t withheld() const { return withheld_.load(std::memory_order_relaxed); }
  void withhold(size_t bytes) { withheld_.store(bytes, std::memory_order_relaxed); }

  // By how much more is used than `limit`, or than the least since mark() if that was more. So what
  // a lower limit asks for is no growth.
  size_t growth_above(size_t limit) {
    const size_t used = this->used();
    size_t least = least_.load(std::memory_order_relaxed);
    while (used < least && !least_.compare_exchange_weak(least, used, std::memory_order_relaxed)) {
    }
    const size_t base = std::max(limit, std::min(least, used));
    return used - std::min(used, base);
  }
  // The limit was `limit_before` until now. What the data had grown by then stays growth: else
  // clients could write on each time that somebody lowers the limit.
  void mark(size_t limit_before = SIZE_MAX) {
    const size_t used = this->used();
    const size_t base = std::max(limit_before, least_.load(std::memory_order_relaxed));
    least_.store(std::min(used, base), std::memory_order_relaxed);
  }

 private:
  static constexpr size_t kSlackMax = 16 << 10;  // bytes: about a hundred small keys

  std::atomic<int64_t> slack_{0};
  std::atomic<size_t> withheld_{0};
  std::atomic<size_t> least_{0};
  alignas(64) std::atomic<int64_t> used_{0};  // a cache line of its own: every core writes to it
};

}  // namespace cobnut
