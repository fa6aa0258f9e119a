// Copies the live documents of neighbouring segments into a new one.
//
// run() holds no mutex, so documents die and change their expiry meanwhile. The publisher notes
// them, and end() repeats these changes in the new segment. All but run() need the index's mutex.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "search/index/contents.h"
#include "search/segment/doc_id_set.h"

namespace cobnut::search {

class Merge {
 public:
  Merge(std::span<LiveSegment> parts, uint64_t version);  // marks the parts as its own
  Merge(const Merge&) = delete;

  void run(Budget& budget);
  void note_change(const Segment& segment, DocId doc_id);
  // Replaces its parts by the new segment. If the budget has failed, it only releases them.
  void end(Contents& next);

 private:
  struct Source {
    std::shared_ptr<const Segment> segment;
    DocIdSet changed;
    Renumbering renumbering = {};
  };

  void copy_documents(Source& source, Budget& budget);
  Terms merge_terms(Budget& budget) const;
  static void repeat_changes(const Source& source, LiveSegment& merged);

  std::vector<Source> sources_;
  uint64_t version_;
  size_t documents_ = 0;
  std::shared_ptr<Segment> merged_;
};

}  // namespace cobnut::search
