#include "search_service/earlier_documents.h"

#include <algorithm>

#include "search_service/live_index.h"

namespace cobnut::search_service {

EarlierDocuments::EarlierDocuments(const LiveIndex& before, const IndexPointer& previous)
    : old_fields(before.extractor),
      lack_keys_(previous != nullptr && previous->lacks_keys() && before.lacks_keys()),
      previous_(previous) {
  if (!lack_keys_) return;
  previous->queue.for_each_unpublished(
      [&](const search::Document& document) { queued_.push_back(document.id); });
  std::ranges::sort(queued_);
}

search::Document EarlierDocuments::extract(const search::StoredKey& key) const {
  const search::KeyId id = search::id_of(key.key);
  const IndexPointer previous = lack_keys_ ? previous_.lock() : nullptr;
  const bool was_indexed = !lack_keys_ || std::ranges::binary_search(queued_, id) ||
                           (previous != nullptr && previous->index.contains(id));
  return was_indexed ? old_fields.extract(key) : search::Document{.id = id};
}

void EarlierDocuments::note_write(const LiveIndex& index, search::KeyId id, uint64_t batch) {
  const MutexLock lock(mutex_);
  while (!writes_.empty() && writes_.front().first <= index.queue.published()) {
    written_.erase(written_.find(writes_.front().second));
    writes_.pop_front();
  }
  writes_.emplace_back(batch, id);
  written_.insert(id);
}

// A write moves from written_ to the index, so this order misses none.
bool EarlierDocuments::is_rewritten(const LiveIndex& index, search::KeyId id) const {
  MutexLock lock(mutex_);
  if (written_.contains(id)) return true;
  lock.unlock();
  return index.index.contains(id);
}

}  // namespace cobnut::search_service
