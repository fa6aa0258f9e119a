#include "search_service/private_snapshots.h"

#include <utility>

namespace cobnut::search_service {

search::IndexSnapshot PrivateSnapshots::take(const LiveIndex& index, const Effects* own,
                                             search::Budget& budget) {
  const auto changes = own != nullptr ? own->changes() : std::span<const Effects::Change>();
  // Without a change, the indexes would not hear of the transaction's end.
  const bool may_keep = !changes.empty() && own->shards().size() == server_.shards.size();
  std::optional<Kept> kept = may_keep ? take_kept(index) : std::nullopt;
  const auto added = changes.subspan(kept ? kept->changes : 0);
  if (replaces_all_keys(added)) return nullptr;

  ChangeQueue::Documents documents;
  if (!kept) index.queue.for_each_unpublished([&](const auto& each) { documents.push_back(each); });
  if (const Status read = index.add_documents(added, documents); !read.ok())
    budget.fail(read.error());
  search::Overlay overlay =
      kept ? std::move(kept->overlay) : search::Overlay(index.index, index.index.snapshot());
  search::IndexSnapshot snapshot = overlay.add(documents, budget);
  if (!budget.ok()) return nullptr;
  if (may_keep) kept_.emplace(&index, Kept{std::move(overlay), changes.size()});
  return snapshot;
}

std::optional<PrivateSnapshots::Kept> PrivateSnapshots::take_kept(const LiveIndex& index) {
  const auto node = kept_.extract(&index);
  if (node.empty() || node.mapped().overlay.is_in_use()) return std::nullopt;
  return std::move(node.mapped());
}

}  // namespace cobnut::search_service
