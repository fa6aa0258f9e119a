// During a backfill, FT.INFO counts the documents of an index in the keys themselves (X9). Each
// shard's result is remembered here until a covered key of that shard changes. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/mutex.h"

namespace cobnut::search_service {

class ShardCounts {
 public:
  struct Count {
    uint64_t documents = 0;
    uint64_t batch = 0;  // the last batch of the index's queue when the shard's walk began
  };

  std::optional<Count> find(size_t shard) const {
    const MutexLock lock(mutex_);
    return shard < by_shard_.size() ? by_shard_[shard] : std::nullopt;
  }

  void remember(size_t shard, Count count) {
    const MutexLock lock(mutex_);
    if (shard >= by_shard_.size()) by_shard_.resize(shard + 1);
    by_shard_[shard] = count;
  }

  void clear() {
    const MutexLock lock(mutex_);
    by_shard_.clear();
    by_shard_.shrink_to_fit();
  }

 private:
  mutable Mutex mutex_;
  std::vector<std::optional<Count>> by_shard_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::search_service
