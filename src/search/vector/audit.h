// Measures whether codes of bytes can tell the vectors of a field apart.
//
// Some stored vectors serve as queries. Such a sample is blurred if its 10th and its 64th nearest
// neighbours lie within one margin. Any thread; it takes no lock.
// Cost: 64 estimates for each vector of a graph, or for at most 4,096 vectors of FLAT.
#pragma once

#include <algorithm>
#include <cstddef>

#include "search/budget.h"
#include "search/vector/generation.h"
#include "search/vector/quantizer.h"

namespace cobnut::search::ann {

// From 0 to 1. REQUIRES: the codes have bytes.
double share_of_blurred(const Quantizer& quantizer, const Generation::View& view, Budget& budget);

// Spaces the audits, so that they cost a small part of the work that has led to them.
class AuditSchedule {
 public:
  void count_addition() { additions_++; }
  // Searches with far too many candidates bring the next audit forward.
  void count_surplus(size_t candidates) { surplus_ += candidates; }

  bool is_due(size_t vectors) const {
    const size_t interval = std::max(vectors / 2, std::min(earlier_additions_, kTurnoverMax));
    return vectors >= kVectorsMin && additions_ > 0 && additions_ + surplus_ / 4 >= interval;
  }
  void note_audit() {
    earlier_additions_ += additions_;
    additions_ = surplus_ = 0;
  }

 private:
  static constexpr size_t kVectorsMin = 1000;     // a query can afford to read fewer keys
  static constexpr size_t kTurnoverMax = 64'000;  // a small, busy cache is audited less often

  size_t additions_ = 0, surplus_ = 0;  // since the last audit
  size_t earlier_additions_ = 0;
};

}  // namespace cobnut::search::ann
