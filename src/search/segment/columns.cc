#include "search/segment/columns.h"

#include <algorithm>

namespace cobnut::search {
namespace {

// Where the values of a document begin. Mostly each document has one, which needs no search.
size_t first_index(const std::vector<DocId>& owners, DocId owner) {
  if (owner < owners.size() && owners[owner] == owner &&
      (owner == 0 || owners[owner - 1] != owner)) {
    return owner;
  }
  return static_cast<size_t>(std::ranges::lower_bound(owners, owner) - owners.begin());
}

}  // namespace

auto NumberColumn::by_value(Budget& budget) const {
  return stepping(budget, [this](uint32_t a, uint32_t b) { return values_[a] < values_[b]; });
}

void NumberColumn::add(DocId owner, double value) {
  owners_.push_back(owner);
  values_.push_back(value);
}

void NumberColumn::append(const NumberColumn& other, const Renumbering& renumbering,
                          Budget& budget) {
  constexpr uint32_t kLeftOut = UINT32_MAX;
  std::vector<uint32_t> new_indexes(other.size(), kLeftOut);
  for (size_t i = 0; i < other.size() && budget.step(); i++) {
    const DocId owner = renumbering[other.owners_[i]];
    if (owner == kNoDocId) continue;
    new_indexes[i] = static_cast<uint32_t>(size());
    add(owner, other.values_[i]);
  }
  // The two orders merge from their ends, so no index is overwritten before it has moved.
  size_t from = sorted_.size(), to = size();
  sorted_.resize(to);
  const auto is_less = by_value(budget);
  for (size_t i = other.size(); i > 0 && budget.step(); i--) {
    const uint32_t index = new_indexes[other.sorted_[i - 1]];
    if (index == kLeftOut) continue;
    while (from > 0 && is_less(index, sorted_[from - 1])) sorted_[--to] = sorted_[--from];
    sorted_[--to] = index;
  }
}

void NumberColumn::finish(Budget& budget) {
  if (sorted_.empty()) {
    sorted_.reserve(size());
    for (uint32_t i = 0; i < size(); i++) sorted_.push_back(i);
    std::sort(sorted_.begin(), sorted_.end(), by_value(budget));
  }
  shrink(owners_, budget);
  shrink(values_, budget);
  shrink(sorted_, budget);
}

std::span<const double> NumberColumn::of(DocId owner) const {
  const size_t first = first_index(owners_, owner);
  size_t end = first;
  while (end < size() && owners_[end] == owner) end++;
  return {values_.data() + first, end - first};
}

std::span<const uint32_t> NumberColumn::between(double min, double max) const {
  const auto first = std::partition_point(sorted_.begin(), sorted_.end(),
                                          [&](uint32_t index) { return values_[index] < min; });
  const auto end = std::partition_point(first, sorted_.end(),
                                        [&](uint32_t index) { return values_[index] <= max; });
  return {first, end};
}

void StringColumn::add(DocId owner, Bytes value) {
  if (!owners_.empty() && owners_.back() == owner) return;
  owners_.push_back(owner);
  values_ += value;
  ends_.push_back(static_cast<uint32_t>(values_.size()));
}

void StringColumn::append(const StringColumn& other, const Renumbering& renumbering,
                          Budget& budget) {
  for (size_t i = 0; i < other.owners_.size(); i++) {
    const DocId owner = renumbering[other.owners_[i]];
    const Bytes value = other.value_at(i);
    if (!budget.step(2 + value.size() / 32)) return;
    if (owner != kNoDocId) add(owner, value);
  }
}

void StringColumn::finish(Budget& budget) {
  shrink(owners_, budget);
  shrink(ends_, budget);
  shrink(values_, budget);
}

std::optional<Bytes> StringColumn::of(DocId owner) const {
  const size_t index = first_index(owners_, owner);
  if (index == owners_.size() || owners_[index] != owner) return std::nullopt;
  return value_at(index);
}

Bytes StringColumn::value_at(size_t index) const {
  const uint32_t begin = index == 0 ? 0 : ends_[index - 1];
  return {values_.data() + begin, ends_[index] - begin};
}

}  // namespace cobnut::search
