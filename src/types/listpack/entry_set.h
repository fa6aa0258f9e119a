// A hash set that detects duplicates in O(1) while a listpack is built or validated. Using
// View::find() for that would take O(n^2) in total. A slot takes 8 bytes. The set stores only the
// positions of the strings, so it also works for an array of strings.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "types/listpack/listpack.h"

namespace cobnut::listpack {

class EntrySet {
 public:
  explicit EntrySet(size_t entries_expected = 0) {
    while (slots_ <= 2 * entries_expected) slots_ *= 2;
    if (slots_ > kInlineSlots) grown_.resize(slots_);
  }
  EntrySet(const EntrySet&) = delete;
  EntrySet& operator=(const EntrySet&) = delete;

  // Adds `text`, whose position is or will be `at`. Returns false, and changes nothing, if an equal
  // string was added before. is_equal(position) must return whether the string there equals `text`.
  // REQUIRES: at > 0.
  template <typename IsEqual>
  bool add(Bytes text, uint32_t at, const IsEqual& is_equal) {
    const size_t before = count_;
    find_or_add(text, at, is_equal);
    return count_ > before;
  }
  // Like add(), but returns the position of the equal string, or `at` if `text` is new.
  template <typename IsEqual>
  uint32_t find_or_add(Bytes text, uint32_t at, const IsEqual& is_equal) {
    if (2 * count_ >= slots_) [[unlikely]]
      grow();
    const auto hash = static_cast<uint32_t>(keyed_hash(text));
    Slot* slot = slot_of(hash);
    for (; slot->at != 0; slot = next(slot)) {
      if (slot->hash == hash && is_equal(slot->at)) return slot->at;
    }
    *slot = {.hash = hash, .at = at};
    count_++;
    return at;
  }

 private:
  struct Slot {
    uint32_t hash = 0;
    uint32_t at = 0;  // 0 marks an empty slot
  };
  static constexpr size_t kInlineSlots = 64;

  Slot* table() { return grown_.empty() ? inline_ : grown_.data(); }
  Slot* slot_of(uint32_t hash) { return table() + (hash & (slots_ - 1)); }
  Slot* next(Slot* slot) { return slot + 1 == table() + slots_ ? table() : slot + 1; }
  void grow();

  size_t slots_ = kInlineSlots;  // a power of two; at most half of the slots are used
  size_t count_ = 0;
  std::vector<Slot> grown_;
  Slot inline_[kInlineSlots] = {};
};

inline void EntrySet::grow() {
  const std::vector<Slot> old = std::move(grown_);
  const Slot* const from = old.empty() ? inline_ : old.data();
  const size_t old_slots = slots_;
  slots_ = 4 * old_slots;
  grown_ = std::vector<Slot>(slots_);
  for (size_t i = 0; i < old_slots; i++) {
    if (from[i].at == 0) continue;
    Slot* slot = slot_of(from[i].hash);
    while (slot->at != 0) slot = next(slot);
    *slot = from[i];
  }
}

// Returns true if the entries 0, step, 2 * step, ... are all distinct.
// REQUIRES: the listpack is valid.
bool all_differ(const View& view, size_t step);

}  // namespace cobnut::listpack
