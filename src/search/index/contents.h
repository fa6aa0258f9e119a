// What a snapshot holds. Each change of the index makes a new copy, at the cost of one reference
// count for each segment. Immutable once it is installed; any thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "search/index/stats.h"
#include "search/segment/segment.h"
#include "search/vector/store.h"

namespace cobnut::search {

class KeyTable;
class Merge;

// A segment, and how much of it is dead in this snapshot.
struct LiveSegment {
  explicit LiveSegment(std::shared_ptr<Segment> numbered);

  void count_dead(DocId doc_id);
  bool is_all_dead() const { return dead == segment->size(); }
  size_t dead_bytes() const;
  size_t live_bytes() const { return segment->bytes() - dead_bytes(); }

  std::shared_ptr<Segment> segment;
  Serial first_serial;
  uint32_t dead = 0;
  uint64_t dead_weight = 0;
  Merge* merge = nullptr;  // which is reading it; valid only in the index's latest contents
};

struct DocAddress {
  uint32_t part;
  DocId doc_id;
};

using Renewals = std::map<KeyId, int64_t>;  // new expiry times of documents that stay

struct Contents {
  struct Vectors {
    std::shared_ptr<VectorStore> store;
    VectorPin pin;
  };

  const DocumentRecord& record_at(DocAddress at) const {
    return parts[at.part].segment->records[at.doc_id];
  }
  uint32_t serials_at(DocAddress at) const { return parts[at.part].segment->serials_of(at.doc_id); }
  bool is_live(const DocumentRecord& record) const {
    return !record.is_dead_at(version) && (replaced.empty() || !hides(record));
  }
  bool hides(const DocumentRecord& record) const;
  int64_t expiry_ms_of(const DocumentRecord& record) const {
    const auto renewal = renewals.empty() ? renewals.end() : renewals.find(record.id());
    return renewal == renewals.end() ? record.expiry_ms.get() : renewal->second;
  }
  std::optional<DocAddress> locate(Serial serial) const;
  std::optional<DocAddress> locate(KeyId id, const KeyTable& keys) const;
  IndexStats stats() const;

  // -- before it is installed
  void add(std::shared_ptr<Segment> segment);  // gives its documents the next serials
  void count_dead(DocAddress at);
  void drop_dead_parts();

  std::shared_ptr<const SegmentLayout> layout;
  uint64_t version = 0;
  std::vector<LiveSegment> parts = {};  // by serial
  std::vector<Vectors> vectors = {};    // as SegmentLayout::vectors
  // An overlay cannot mark shared records as dead. It notes the keys that it has changed, each with
  // the serial of its private document, or 0.
  std::map<KeyId, Serial> replaced = {};
  Renewals renewals = {};  // only an overlay has any
  Serial last_serial = 0;
  Serial last_published = 0;  // Later documents are private, and no store has their vectors.
  uint64_t documents = 0;     // live documents that have not failed
  double length = 0;          // total length of the counted documents
  size_t key_bytes = 0;
};

// The documents that one query may find.
struct Visibility {
  bool admits(const DocumentRecord& record) const { return !record.failed && has(record); }
  bool has(const DocumentRecord& record) const {
    return contents.is_live(record) && now_ms <= contents.expiry_ms_of(record) &&
           (slots == nullptr || (*slots)[slot_of(record.position)]);
  }

  const Contents& contents;
  int64_t now_ms;
  const Slots* slots;
};

}  // namespace cobnut::search
