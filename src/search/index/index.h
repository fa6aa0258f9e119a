// One index: a list of immutable segments, a table from keys to their documents, and a store for
// each vector field.
//
// A batch of documents is built into a segment, and then published under the next version. A change
// of a key kills its old document at that version. So a snapshot, which is a list of segments and a
// version, keeps its documents. Only their expiry may be newer than the snapshot.
//
// Any thread. No mutex is held across Budget::step(), so a step may call every function here.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/mutex.h"
#include "search/budget.h"
#include "search/document/document.h"
#include "search/index/stats.h"
#include "search/schema/definition.h"

namespace cobnut::search {

class IndexBatch;
class KeyTable;
class VectorStore;
struct Contents;
struct DocAddress;
struct LiveSegment;
enum class Urgency : uint8_t;

// match/matcher.h reads it, without a lock. It may outlive its index.
using IndexSnapshot = std::shared_ptr<const Contents>;
// It owns all that it needs. It may be dropped without being published.
using BuiltBatch = std::shared_ptr<IndexBatch>;

class Index {
 public:
  explicit Index(std::shared_ptr<const Definition> definition);
  ~Index();

  // Several may run at once. The last document of a key wins. If maintain() has fallen behind, a
  // build merges first, which bounds the number of segments. Null: the budget has failed.
  BuiltBatch build(std::span<const Document> documents, Budget& budget);
  // REQUIRES: batches are published one at a time, in the order of their writes.
  void publish(const BuiltBatch& built);

  IndexSnapshot snapshot() const;
  // Where a snapshot has the key's latest document.
  std::optional<DocAddress> locate(KeyId id, const Contents& contents) const;

  bool needs_maintenance() const;  // False also while other threads do all that is due.
  // Does one merge, and a stretch of work on each graph. False: there was nothing to do. If the
  // budget fails, the merge is abandoned.
  bool maintain(Budget& budget);
  // Whether a merge might save more than these bytes, even one that is not due.
  bool may_shrink_by(size_t bytes) const;
  bool shrink_by(size_t bytes, Budget& budget);  // False: there is none, or its segments are taken.

  // There is one for each VECTOR field without NOINDEX, in their order.
  std::span<VectorStore* const> vector_stores() const { return stores_; }
  bool lacks_floats() const;  // A store waits for refine() of each document.
  // Ignores a document that is not the published one. Its publication will supply its vectors.
  void refine(const Document& document);

  bool contains(KeyId id) const;  // The key has a published document that has not failed.
  IndexStats stats() const;

 private:
  using ChooseParts = std::function<std::span<LiveSegment>(std::span<LiveSegment>)>;

  bool is_unchanged(const Document& document) const;
  bool merge(Urgency urgency, Budget& budget);
  bool merge(const ChooseParts& choose, Budget& budget);
  // Returns the old contents, so that the caller frees their segments outside of the mutex.
  IndexSnapshot install(Contents next) NEEDS(mutex_);

  mutable Mutex mutex_;  // orders all changes
  const std::unique_ptr<KeyTable> keys_ GUARDED_BY(mutex_);
  const Contents* latest_ GUARDED_BY(mutex_) = nullptr;  // what snapshot_ points to

  mutable Mutex snapshot_mutex_;  // held only to copy the pointer
  IndexSnapshot snapshot_ GUARDED_BY(snapshot_mutex_);

  std::atomic<Urgency> urgency_{};
  std::vector<VectorStore*> stores_;          // fixed; the contents own them
  const std::shared_ptr<const void> ticket_;  // each unpublished batch holds a copy
};

}  // namespace cobnut::search
