#include "search/vector/shortlist.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace cobnut::search::ann {

Shortlist::Shortlist(const VectorSearch& search, Budget& budget)
    : count_(search.radius ? 0 : search.count),
      budget_(budget),
      limit_(search.radius.value_or(std::numeric_limits<double>::infinity())) {}

void Shortlist::add(VectorCandidate candidate) {
  if (candidates_.size() == candidates_.capacity()) make_room();
  if (!budget_.ok()) return;
  candidates_.push_back(candidate);
  if (count_ == 0 || candidate.upper >= limit_) return;
  if (uppers_.size() == count_) {
    std::pop_heap(uppers_.begin(), uppers_.end());
    uppers_.pop_back();
  }
  uppers_.push_back(candidate.upper);
  std::push_heap(uppers_.begin(), uppers_.end());
  if (uppers_.size() == count_) limit_ = uppers_.front();
}

std::vector<VectorCandidate> Shortlist::finish() {
  if (!budget_.ok()) return {};
  drop_unwanted();
  std::sort(candidates_.begin(), candidates_.end(), [&](const auto& a, const auto& b) {
    budget_.step();
    return a.lower != b.lower ? a.lower < b.lower : a.serial < b.serial;
  });
  return std::move(candidates_);
}

void Shortlist::drop_unwanted() {
  std::erase_if(candidates_, [&](const auto& candidate) { return !wants(candidate.lower); });
}

void Shortlist::make_room() {
  drop_unwanted();
  const size_t now = candidates_.capacity();
  const size_t wanted = std::max({size_t{64}, now, 2 * candidates_.size()});
  if (budget_.take((wanted - now) * sizeof(VectorCandidate))) candidates_.reserve(wanted);
}

}  // namespace cobnut::search::ann
