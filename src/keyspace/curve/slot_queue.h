// An approximate FIFO queue of the slots of a table, which takes one byte for each slot. Slots that
// are pushed at about the same time form a "generation", and their bytes hold that generation's
// "mark". A generation is about a sixteenth of the queue. Within a generation, slots leave in the
// order of the table.
//
// The caller owns the bytes, and may use values from kMarks on for slots that are not in the queue.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

namespace cobnut::curve {

// Returns the first slot at or after `from` that has this mark, wrapping around at the end.
// REQUIRES: some slot has the mark.
size_t find_mark(std::span<const uint8_t> marks, uint8_t mark, size_t from);

class SlotQueue {
 public:
  static constexpr uint8_t kMarks = 24;

  SlotQueue();

  size_t size() const { return size_; }  // number of queued slots, at most 65,535
  bool is_newest(uint8_t mark) const { return mark == order_[generations_ - 1]; }
  void push(std::span<uint8_t> marks, size_t slot);
  // Removes a slot that has this mark from the queue. The caller must overwrite the slot's mark.
  void remove(uint8_t mark) {
    sizes_[mark]--;
    size_--;
  }
  size_t oldest(std::span<const uint8_t> marks);  // REQUIRES: size() > 0

 private:
  void merge_smallest_neighbours(std::span<uint8_t> marks);
  void end_generation(size_t place);

  std::array<uint8_t, kMarks> order_{};   // the marks in use, oldest first, then the unused marks
  std::array<uint16_t, kMarks> sizes_{};  // number of slots that have each mark
  size_t generations_ = 1;
  size_t size_ = 0;
  size_t hand_ = 0;
};

}  // namespace cobnut::curve
