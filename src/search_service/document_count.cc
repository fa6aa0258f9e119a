#include "search_service/document_count.h"

#include <utility>

#include "search_service/search_task.h"

namespace cobnut::search_service {
namespace {

ShardCounts::Count count_documents_of_shard(SearchTask& task, const LiveIndex& index,
                                            size_t shard) {
  ShardCounts::Count count{.batch = index.queue.appended()};
  KeyScan::Plan plan = covered_keys(index.definition());
  plan.only_shard = shard;
  plan.needs_value = [](const Entry&) { return false; };
  task.for_each_key(std::move(plan), [&](const ScannedKey& at) {
    if (at.entry.is_cold() ||
        index.backfilled(stored_key(at)).kind == search::Document::Kind::kIndexed)
      count.documents++;
    return KeyScan::Next::kKey;
  });
  return count;
}

}  // namespace

std::optional<ShardCounts::Count> ShardCounts::find(size_t shard) const {
  const MutexLock lock(mutex_);
  return shard < by_shard_.size() ? by_shard_[shard] : std::nullopt;
}

void ShardCounts::remember(size_t shard, Count count) {
  const MutexLock lock(mutex_);
  if (shard >= by_shard_.size()) by_shard_.resize(shard + 1);
  by_shard_[shard] = count;
}

void ShardCounts::clear() {
  const MutexLock lock(mutex_);
  by_shard_.clear();
  by_shard_.shrink_to_fit();
}

std::optional<uint64_t> count_during_backfill(SearchTask& task, LiveIndex& index) {
  uint64_t documents = 0;
  for (size_t shard = 0; shard < task.server.shards.size(); shard++) {
    if (!index.is_incomplete()) return std::nullopt;
    std::optional<ShardCounts::Count> count = index.shard_counts.find(shard);
    if (!count || index.has_changed_after(count->batch, shard)) {
      count = count_documents_of_shard(task, index, shard);
      if (!task.ok()) return std::nullopt;
      index.shard_counts.remember(shard, *count);
    }
    documents += count->documents;
  }
  return documents;
}

}  // namespace cobnut::search_service
