// Whether recency or frequency serves the load better (keyspace/eviction/ages.h), for the *-lru
// policies. One shard always favours recency and one frequency. All others favour frequency while
// that shard has to evict less, and misses less, because less of what it has evicted comes back.
// Keys that are written once and read while they are young, such as sessions, never come back: then
// recency is right. Each of the two counts can mislead: a few large victims make room for many
// small keys, and clients may go on asking for a key that never was. Any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "base/mutex.h"
#include "keyspace/eviction/ages.h"

namespace cobnut {

class SetDueling {
 public:
  // What shard `index` of `count` is to favour.
  Favour favour_of(size_t index, size_t count) const;
  static bool takes_part(size_t index, size_t count) {
    return count >= kShardsLeast && (index == 0 || index == count / 2);
  }
  struct Side {
    uint64_t keys;    // in the shard now
    uint64_t misses;  // since the start
  };
  // Shard `index` has evicted so many keys. `sides`: the shard that favours recency comes first.
  void count(size_t index, uint64_t victims, const Side (&sides)[2]);

 private:
  // With fewer, the two test shards would hold too many of the keys.
  static constexpr size_t kShardsLeast = 8;
  static constexpr uint64_t kVictimsLeast = 1024;

  std::atomic<Favour> winner_{Favour::kRecency};  // every eviction reads it
  alignas(64) Mutex mutex_;
  uint64_t victims_[2] GUARDED_BY(mutex_) = {};  // Favour indexes these three arrays.
  uint64_t misses_[2] GUARDED_BY(mutex_) = {};
  uint64_t misses_before_[2] GUARDED_BY(mutex_) = {};
  uint64_t victims_since_decision_ GUARDED_BY(mutex_) = 0;
};

}  // namespace cobnut
