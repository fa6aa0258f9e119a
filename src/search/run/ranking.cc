#include "search/run/ranking.h"

#include <algorithm>

namespace cobnut::search {
namespace {

constexpr size_t kStepsPerSift = 20;

}  // namespace

RankKey RankKey::of(const RowValue& value) {
  if (value.kind == RowValue::Kind::kNull) return none();
  return value.kind == RowValue::Kind::kNumber ? RankKey{value.number} : RankKey{0, value.text};
}

void Ranking::add(RankKey key, const Match& match) {
  const uint64_t arrival = arrivals_++;
  const bool beats_worst =
      !kept_.empty() && precedes(key, arrival, is_heap_ ? kept_.front() : kept_.back());
  const bool is_full = kept_.size() == capacity_;
  if (is_full && !beats_worst) return;
  if (beats_worst && !is_heap_) {
    std::reverse(kept_.begin(), kept_.end());  // which makes a heap of a sorted list
    is_heap_ = true;
  }
  if (is_full) drop_worst();
  append(key, arrival, match);
  if (!is_heap_) return;
  std::push_heap(kept_.begin(), kept_.end(), order());
  budget_.step(kStepsPerSift);
}

const std::vector<Ranked>& Ranking::finish() {
  for (auto end = kept_.end(); is_heap_ && end != kept_.begin() && budget_.step(kStepsPerSift);)
    std::pop_heap(kept_.begin(), end--, order());
  is_heap_ = false;
  return kept_;
}

bool Ranking::precedes(RankKey key, uint64_t arrival, const Ranked& other) const {
  if (key.number < other.number) return !direction_.keys_descend;
  if (key.number > other.number) return direction_.keys_descend;
  if (std::isnan(key.number) != std::isnan(other.number)) return std::isnan(other.number);
  if (const int sign = key.text.compare(other.key().text); sign != 0)
    return (sign > 0) == direction_.keys_descend;
  return direction_.arrivals_descend ? arrival > other.arrival : arrival < other.arrival;
}

void Ranking::drop_worst() {
  std::pop_heap(kept_.begin(), kept_.end(), order());
  bytes_ -= kept_.back().bytes();
  budget_.give_back(kept_.back().bytes());
  kept_.pop_back();
}

void Ranking::append(RankKey key, uint64_t arrival, const Match& match) {
  constexpr size_t kFirstCapacity = 16;
  kept_.reserve(kFirstCapacity);
  kept_.push_back({match, arrival, key.number,
                   key.text.empty() ? nullptr : std::make_unique<std::string>(key.text)});
  bytes_ += kept_.back().bytes();
  budget_.take(kept_.back().bytes());
  budget_.step(key.text.size() / 64);
}

}  // namespace cobnut::search
