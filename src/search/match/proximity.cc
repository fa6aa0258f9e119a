#include "search/match/proximity.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <utility>

#include "search/segment/encoding.h"

namespace cobnut::search {

void Positions::clear() {
  all_.clear();
  operands_.clear();
  uncounted_ = 0;
}

void Positions::end_operand() {
  const uint32_t begin = operands_.empty() ? uncounted_ : operands_.back().end;
  if (begin == all_.size() || !budget_.ok()) return;
  sort_from(begin);
  operands_.push_back({begin, static_cast<uint32_t>(all_.size())});
}

void Positions::end_uncounted() {
  sort_from(0);
  uncounted_ = all_.size();
}

void Positions::sort_from(uint32_t begin) {
  if (std::is_sorted(all_.begin() + begin, all_.end())) return;
  std::sort(all_.begin() + begin, all_.end(), stepping(budget_, std::less<>()));
}

// Slides a window over the document that holds one position of each operand. Operands may share a
// word, but not all of them.
bool Positions::are_near(uint32_t slop) {
  if (operands_.size() < 2) return true;
  // If two operands are at the same word, the one with the nearer next position moves on.
  const auto rank = [this](Operand operand) {
    return std::pair(all_[operand.at],
                     operand.at + 1 < operand.end ? all_[operand.at + 1] : UINT32_MAX);
  };
  while (budget_.step(operands_.size())) {
    const auto [first, last] =
        std::minmax_element(operands_.begin(), operands_.end(),
                            [&](Operand a, Operand b) { return rank(a) < rank(b); });
    if (all_[first->at] != all_[last->at] && fits(all_[first->at], all_[last->at], slop)) {
      return true;
    }
    if (++first->at == first->end) break;
  }
  return false;
}

// From each position of the first operand, every other operand takes its earliest one that follows.
bool Positions::are_near_in_order(uint32_t slop) {
  if (operands_.size() < 2) return true;
  for (Operand& first = operands_[0]; first.at < first.end; first.at++) {
    if (!budget_.step(operands_.size())) break;
    uint32_t last = all_[first.at];
    for (Operand& operand : std::span(operands_).subspan(1)) {
      while (operand.at < operand.end && all_[operand.at] <= last) operand.at++;
      if (operand.at == operand.end) return false;
      last = all_[operand.at];
    }
    if (fits(all_[first.at], last, slop)) return true;
  }
  return false;
}

double Positions::distance_penalty() {
  double squares = 0;
  for (size_t i = 1; i < operands_.size(); i++) {
    const double distance = least_distance(operands_[i - 1], operands_[i]);
    squares += distance * distance;
  }
  return std::max(1.0, std::floor(std::sqrt(squares)));
}

bool Positions::fits(uint32_t first, uint32_t last, uint32_t slop) const {
  const auto counted_up_to = [this](uint32_t position) {
    const auto end = std::upper_bound(all_.begin(), all_.begin() + uncounted_, position);
    return position - static_cast<uint32_t>(end - all_.begin());
  };
  return counted_up_to(last) - counted_up_to(first) < operands_.size() + slop;
}

uint32_t Positions::least_distance(Operand a, Operand b) {
  uint32_t least = UINT32_MAX;
  while (a.at < a.end && b.at < b.end && budget_.step()) {
    if (all_[a.at] > all_[b.at]) std::swap(a, b);
    least = std::min(least, all_[b.at] - all_[a.at]);
    a.at++;
  }
  return least;
}

}  // namespace cobnut::search
