// After FT.ALTER SKIPINITIALSCAN, the documents from before the command keep their old fields. Only
// a later write gives a document the new ones.
//
// The new index still needs a backfill, since segments cannot gain a field. This class tells that
// backfill which keys to take, and which fields. Any thread.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "search/document/extractor.h"

namespace cobnut::search_service {

class LiveIndex;

class EarlierDocuments {
 public:
  // `before` is the index that was altered. `previous` serves during the backfill, and may be
  // nullptr. REQUIRES: all shards are held.
  EarlierDocuments(const LiveIndex& before, const std::shared_ptr<LiveIndex>& previous);

  // Whether the previous index has skipped keys, which then stay out.
  bool lack_keys() const { return lack_keys_; }

  // -- each REQUIRES that the key's shard is held
  // Returns the document with the old fields. It is kRemoved if the key stays out.
  search::Document extract(const search::StoredKey& key) const;
  // Notes that the new index has queued a write of this key in that batch.
  void note_write(const LiveIndex& index, search::KeyId id, uint64_t batch);
  bool is_rewritten(const LiveIndex& index, search::KeyId id) const;

  const search::Extractor old_fields;

 private:
  const bool lack_keys_;
  const std::weak_ptr<LiveIndex> previous_;  // weak, since it owns its successor
  std::vector<search::KeyId> queued_;        // sorted; what `previous` had not yet published

  // The writes that the new index has not yet published. Its queue bounds their number.
  mutable Mutex mutex_;
  std::deque<std::pair<uint64_t, search::KeyId>> writes_ GUARDED_BY(mutex_);
  std::multiset<search::KeyId> written_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::search_service
