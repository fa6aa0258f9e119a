// What the running transaction or script sees of the indexes: its own changes, which no other query
// may see before it ends (X3). Each query adds only the changes since the previous query.
// Owner: the thread that holds all shards.
#pragma once

#include <map>
#include <optional>

#include "search/index/overlay.h"
#include "search_service/live_index.h"

namespace cobnut::search_service {

class PrivateSnapshots {
 public:
  explicit PrivateSnapshots(const Server& server) : server_(server) {}

  // The index with its queue and the `own` changes, which may be nullptr. Null: these have replaced
  // all keys, or the budget has failed. REQUIRES: the index is live, and does not backfill.
  search::IndexSnapshot take(const LiveIndex& index, const Effects* own, search::Budget& budget);

  // The transaction or an index has ended. Any holder of a shard may call it, since nothing is kept
  // unless one thread holds them all.
  void forget() {
    if (!kept_.empty()) kept_.clear();
  }

 private:
  struct Kept {
    search::Overlay overlay;
    size_t changes;  // the overlay includes this many of the transaction's changes
  };

  std::optional<Kept> take_kept(const LiveIndex& index);

  const Server& server_;
  std::map<const LiveIndex*, Kept> kept_;
};

}  // namespace cobnut::search_service
