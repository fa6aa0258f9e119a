// A nearly exact FIFO queue of the slots of a table, in one byte for each slot. Slots that are
// pushed at about the same time form a generation, and their byte holds its mark. A generation is
// about a sixteenth of the queue. Its slots leave in the order of the table.
//
// The caller owns the bytes, and may give marks from kMarks on to slots outside of the queue.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

namespace cobnut::curve {

// The next slot with this mark, from `from` on and around the end. REQUIRES: there is one.
size_t find_mark(std::span<const uint8_t> marks, uint8_t mark, size_t from);

class SlotQueue {
 public:
  static constexpr uint8_t kMarks = 24;

  SlotQueue();

  size_t size() const { return size_; }  // at most 65,535
  bool is_newest(uint8_t mark) const { return mark == order_[generations_ - 1]; }
  void push(std::span<uint8_t> marks, size_t slot);
  void remove(uint8_t mark) {  // The caller gives the slot another mark.
    sizes_[mark]--;
    size_--;
  }
  size_t oldest(std::span<const uint8_t> marks);  // REQUIRES: size() > 0

 private:
  void merge_smallest_neighbours(std::span<uint8_t> marks);
  void end_generation(size_t place);

  std::array<uint8_t, kMarks> order_{};   // the marks in use, oldest first, and then the free ones
  std::array<uint16_t, kMarks> sizes_{};  // by mark
  size_t generations_ = 1;
  size_t size_ = 0;
  size_t hand_ = 0;
};

}  // namespace cobnut::curve
