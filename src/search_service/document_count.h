// Counts the documents of an index in the keys themselves. FT.INFO needs that during a
// backfill (X9).
//
// A count walks over all keys in slices, and checks the fields of the covered ones. It builds no
// segment, so it is faster than the backfill and also works at maxmemory. Each shard's result is
// remembered until a covered key of that shard changes. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/mutex.h"

namespace cobnut::search_service {

class LiveIndex;
class SearchTask;

class ShardCounts {
 public:
  struct Count {
    uint64_t documents = 0;
    uint64_t batch = 0;  // the last batch of the index's queue when the shard's walk began
  };

  std::optional<Count> find(size_t shard) const;
  void remember(size_t shard, Count count);
  void clear();

 private:
  mutable Mutex mutex_;
  std::vector<std::optional<Count>> by_shard_ GUARDED_BY(mutex_);
};

// Returns the number of documents that the index will have. It reads no cold value, so each covered
// key in the tier counts. Returns nothing if the backfill has ended, or if the task has failed.
std::optional<uint64_t> count_during_backfill(SearchTask& task, LiveIndex& index);

}  // namespace cobnut::search_service
