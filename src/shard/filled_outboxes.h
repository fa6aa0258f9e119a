// A bitmap of the shards whose outbox (outbox.h) may have entries, so that a store's writer can
// skip the others. Only the thread that holds a shard sets or clears its bit. Any thread may scan
// the bitmap, at the cost of one load for 64 shards.
#pragma once

#include <array>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>

namespace cobnut {

class FilledOutboxes {
 public:
  static constexpr size_t kShards = 4096;

  void add(size_t shard) { words_[shard / kWordBits].fetch_or(bit_of(shard)); }
  void remove(size_t shard) { words_[shard / kWordBits].fetch_and(~bit_of(shard)); }

  // Calls f(size_t shard) in ascending order. It visits every shard that was added before the call
  // and is not removed during it.
  template <typename F>
  void each(F f) const {
    for (size_t word = 0; word < words_.size(); word++) {
      for (uint64_t bits = words_[word].load(); bits != 0; bits &= bits - 1)
        f(word * kWordBits + static_cast<size_t>(std::countr_zero(bits)));
    }
  }

 private:
  static constexpr size_t kWordBits = 64;

  static uint64_t bit_of(size_t shard) { return uint64_t{1} << shard % kWordBits; }

  alignas(64) std::array<std::atomic<uint64_t>, kShards / kWordBits> words_{};
};

}  // namespace cobnut
