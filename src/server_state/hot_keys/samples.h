// The keys of a random part of all batches, for the console. Each loop counts in its own table,
// which the thread of the HTTP port exchanges for an empty one once a second.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/mutex.h"
#include "metrics/top_keys.h"

namespace cobnut {

class KeySamples {
 public:
  static constexpr uint32_t kRatio = 64;  // one of so many batches is sampled
  // More than the console shows, so that it can tell that a name is cut.
  static constexpr size_t kNameBytesMax = 264;
  struct Taken {
    uint64_t samples = 0;  // summed over all keys
    std::vector<CountedKey> hottest;
  };

  explicit KeySamples(size_t loop_count) : loops_(loop_count) {}

  void add(size_t loop_index, const Key& key, int db);
  Taken take();  // Returns the samples since the last call. One thread.

 private:
  struct alignas(64) PerLoop {
    Mutex mutex;
    uint64_t samples GUARDED_BY(mutex) = 0;
    std::optional<TopKeys> keys GUARDED_BY(mutex);
  };

  std::vector<PerLoop> loops_;
  std::optional<TopKeys> spare_;  // for take()
};

}  // namespace cobnut
