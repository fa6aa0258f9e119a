// A snapshot with changes that nobody else sees. It shows a transaction its own writes.
//
// The changes go into private segments, which merge as those of an index do. So n changes cost
// O(n log n), however many queries come between them. Owner: one thread.
#pragma once

#include <memory>
#include <span>

#include "search/index/index.h"

namespace cobnut::search {

struct LiveSegment;

class Overlay {
 public:
  // `base` is a snapshot of `index`, which must outlive the overlay.
  Overlay(const Index& index, const IndexSnapshot& base);

  // Returns the base with all changes so far, whose memory stays counted in the budget. If that
  // fails, the overlay is void. REQUIRES: !is_in_use()
  IndexSnapshot add(std::span<const Document> documents, Budget& budget);
  bool is_in_use() const { return contents_.use_count() > 1; }  // a result of add() still exists

 private:
  void hide(KeyId id);
  void merge(Budget& budget);
  std::span<LiveSegment> own_parts();

  const Index& index_;
  std::shared_ptr<Contents> contents_;
};

}  // namespace cobnut::search
