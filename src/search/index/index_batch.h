// The changes of some keys, between their build and their publication.
//
// A document that equals the published one is not built: only its expiry changes. But an earlier
// batch may replace that document before this one is published. So the batch keeps a copy, and
// apply() builds it after all in that case.
//
// Owner: one thread at a time.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "search/index/contents.h"
#include "search/segment/builder.h"

namespace cobnut::search {

constexpr size_t kStepsPerKeyLookup = 20;

// Notes the documents of Kind::kRenewed. Any later document of a key ends its renewal.
void add_renewals(std::span<const Document> documents, Renewals& renewals, Budget& budget);

class IndexBatch {
 public:
  void add_removal(KeyId id) { removals_.push_back(id); }
  void add_unchanged(const Document& document) { unchanged_.push_back(document); }
  // `contents` supplies the layout and the encoders of vectors. REQUIRES: no change is a removal.
  void build(const Contents& contents, std::span<const KeyChange> changes, Budget& budget);

  // Makes `next` the following version. REQUIRES: the index's mutex; it is called once.
  void apply(Contents& next, KeyTable& keys);

  std::shared_ptr<const void> ticket;
  Renewals renewals;  // they take effect after the other changes

 private:
  struct Code {
    uint32_t store;
    uint32_t number;  // among the vectors of its field
    EncodedVector vector;
  };
  struct Addition {
    bool is_rewrite;
    std::vector<Code> codes = {};
  };
  class Editor;

  std::vector<KeyId> removals_;
  std::vector<Document> unchanged_;
  std::vector<std::shared_ptr<Segment>> segments_;
  std::vector<Addition> additions_;  // one for each record of the segments
};

}  // namespace cobnut::search
