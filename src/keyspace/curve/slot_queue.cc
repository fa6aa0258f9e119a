#include "keyspace/curve/slot_queue.h"

#include <algorithm>
#include <cstring>
#include <numeric>

#include "base/assert.h"

namespace cobnut::curve {

size_t find_mark(std::span<const uint8_t> marks, uint8_t mark, size_t from) {
  const void* found = memchr(marks.data() + from, mark, marks.size() - from);
  if (found == nullptr) found = memchr(marks.data(), mark, from);
  ASSERT(found != nullptr);
  return static_cast<size_t>(static_cast<const uint8_t*>(found) - marks.data());
}

SlotQueue::SlotQueue() { std::iota(order_.begin(), order_.end(), uint8_t{0}); }

void SlotQueue::push(std::span<uint8_t> marks, size_t slot) {
  if (sizes_[order_[generations_ - 1]] > size_ / 16) {
    if (generations_ == kMarks) merge_smallest_neighbours(marks);
    generations_++;
  }
  marks[slot] = order_[generations_ - 1];
  sizes_[marks[slot]]++;
  size_++;
}

size_t SlotQueue::oldest(std::span<const uint8_t> marks) {
  while (sizes_[order_[0]] == 0) end_generation(0);
  hand_ = find_mark(marks, order_[0], hand_);
  return hand_;
}

void SlotQueue::merge_smallest_neighbours(std::span<uint8_t> marks) {
  const auto pair_size = [&](size_t at) { return sizes_[order_[at]] + sizes_[order_[at + 1]]; };
  size_t best = 0;
  for (size_t place = 1; place + 1 < generations_; place++) {
    if (pair_size(place) < pair_size(best)) best = place;
  }
  const uint8_t from = order_[best], to = order_[best + 1];
  for (size_t slot = 0; sizes_[from] > 0; sizes_[from]--, sizes_[to]++) {
    slot = find_mark(marks, from, slot);
    marks[slot] = to;
  }
  end_generation(best);
}

void SlotQueue::end_generation(size_t place) {
  const uint8_t mark = order_[place];
  std::copy(order_.begin() + place + 1, order_.end(), order_.begin() + place);
  order_.back() = mark;
  generations_--;
}

}  // namespace cobnut::curve
