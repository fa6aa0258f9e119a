// Turns a batch of documents into segments. Any thread; it shares no state.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "search/document/document.h"
#include "search/segment/segment.h"

namespace cobnut::search {

// What a batch does to one key.
struct KeyChange {
  const Document* document = nullptr;  // the key's last one
  // The key had other values within the batch. So it counts as written even if it ends as it began,
  // and the order of documents does not depend on where batches end.
  bool is_rewrite = false;

  bool is_removal() const { return document->kind == Document::Kind::kRemoved; }
};

// One change for each key, in the order in which the keys got their final values. It passes
// over the documents of Kind::kRenewed.
std::vector<KeyChange> net_changes(std::span<const Document> documents, Budget& budget);

// The segments have a record for each change, in order, and no serials yet. Vectors are left to the
// caller. REQUIRES: no change is a removal.
std::vector<std::shared_ptr<Segment>> build_segments(const SegmentLayout& layout,
                                                     std::span<const KeyChange> changes,
                                                     Budget& budget);

}  // namespace cobnut::search
