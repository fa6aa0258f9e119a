// The tables of a Pool, which lead from the index of a span to its address, runs and marks.
#include <algorithm>
#include <bit>
#include <cstdlib>

#include "memory/pool.h"

namespace cobnut {

// The lowest free index, so that the tables can shrink. kNone: there is none left, or no memory.
uint32_t Pool::take_index() {
  if (indexes_taken_ == kSpansMax) return kNone;
  // Doubles: 8 MiB are copied (2 ms) when a shard grows past 32 GiB, less before.
  if (indexes_taken_ == span_capacity_ &&
      !resize_tables(std::max(2 * span_capacity_, kSpanCapacityMin)))
    return kNone;
  uint32_t word = (indexes_taken_ == span_limit_ ? span_limit_ : taken_below_) / 64;
  while (marks_[word].taken == UINT64_MAX) word++;
  const uint32_t span = word * 64 + std::countr_one(marks_[word].taken);
  marks_[word].taken |= uint64_t{1} << span % 64;
  indexes_taken_++;
  taken_below_ = span + 1;
  span_limit_ = std::max(span_limit_, span + 1);
  return span;
}

void Pool::drop_index(uint32_t span) {
  infos_[span] = nullptr;
  marks_[span / 64].taken &= ~(uint64_t{1} << span % 64);
  marks_[span / 64].retired &= ~(uint64_t{1} << span % 64);
  indexes_taken_--;
  taken_below_ = std::min(taken_below_, span);
}

void Pool::shrink_tables() {
  while (span_limit_ > 0 && infos_[span_limit_ - 1] == nullptr) span_limit_--;
  const uint32_t enough = std::max(std::bit_ceil(span_limit_ + span_limit_ / 4), kSpanCapacityMin);
  if (enough < span_capacity_) resize_tables(enough);
}

// False: no memory, and nothing has changed.
bool Pool::resize_tables(uint32_t capacity) {
  const auto words = [](size_t indexes) { return (indexes + 63) / 64; };
  const auto bytes = [&](size_t indexes) {
    return indexes * (sizeof(uint64_t) + sizeof(Span*)) + words(indexes) * sizeof(Marks);
  };
  auto* const spans = static_cast<uint64_t*>(malloc(bytes(capacity)));  // holds all three tables
  if (spans == nullptr) return false;
  auto* const infos = reinterpret_cast<Span**>(spans + capacity);
  auto* const marks = reinterpret_cast<Marks*>(infos + capacity);
  std::copy_n(spans_, span_limit_, spans);
  std::copy_n(infos_, span_limit_, infos);
  std::fill(std::copy_n(marks_, words(span_limit_), marks), marks + words(capacity), Marks{});
  free(spans_);
  spans_ = spans;
  infos_ = infos;
  marks_ = marks;
  metadata_bytes_ += bytes(capacity) - bytes(span_capacity_);
  span_capacity_ = capacity;
  return true;
}

}  // namespace cobnut
