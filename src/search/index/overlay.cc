#include "search/index/overlay.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "search/index/index_batch.h"
#include "search/index/merge.h"
#include "search/index/merge_policy.h"

namespace cobnut::search {

Overlay::Overlay(const Index& index, const IndexSnapshot& base)
    : index_(index), contents_(std::make_shared<Contents>(*base)) {
  for (LiveSegment& part : contents_->parts) part.merge = nullptr;
}

IndexSnapshot Overlay::add(std::span<const Document> documents, Budget& budget) {
  ASSERT(!is_in_use());
  add_renewals(documents, contents_->renewals, budget);
  std::vector<KeyChange> changes = net_changes(documents, budget);
  for (const KeyChange& change : changes) {
    if (budget.step(kStepsPerKeyLookup)) hide(change.document->id);
  }
  contents_->drop_dead_parts();
  merge(budget);
  for (const LiveSegment& part : own_parts()) budget.take(part.live_bytes());

  std::erase_if(changes, [](const KeyChange& change) { return change.is_removal(); });
  for (const auto& segment : build_segments(*contents_->layout, changes, budget)) {
    if (!budget.take(segment->bytes())) break;
    contents_->add(segment);
    for (const DocumentRecord& record : segment->records)
      contents_->replaced[record.id()] = record.serial;
  }
  return contents_;
}

void Overlay::hide(KeyId id) {
  const auto [entry, is_first] = contents_->replaced.try_emplace(id, 0);
  if (is_first) {
    // The index may be ahead of the base, and miss the old document. That only shifts scores a bit.
    if (const auto old = index_.locate(id, *contents_)) contents_->count_dead(*old);
  } else if (const auto own = contents_->locate(std::exchange(entry->second, 0))) {
    contents_->parts[own->part].segment->records[own->doc_id].died.set(contents_->version);
    contents_->count_dead(*own);
  }
}

void Overlay::merge(Budget& budget) {
  while (budget.ok()) {
    const std::span<LiveSegment> parts = choose_merge(own_parts(), Urgency::kDue);
    if (parts.empty()) return;
    Merge work(parts, contents_->version);
    work.run(budget);
    work.end(*contents_);
  }
}

std::span<LiveSegment> Overlay::own_parts() {
  const auto is_shared = [&](const LiveSegment& part) {
    return part.first_serial <= contents_->last_published;
  };
  return {std::ranges::partition_point(contents_->parts, is_shared), contents_->parts.end()};
}

}  // namespace cobnut::search
