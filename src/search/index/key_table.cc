#include "search/index/key_table.h"

#include <utility>

#include "base/assert.h"
#include "base/prefetch.h"

namespace cobnut::search {
namespace {

// The shares of an array's slots that are used, in percent.
constexpr size_t kLoadMin = 33, kLoadAfterResize = 60, kLoadMax = 85;

}  // namespace

void KeyTable::prefetch_for(KeyId id) const {
  const Array& array = arrays_[id.position % kArrays];
  if (array.count > 0) prefetch(&array.slots[array.home_of(id.check)]);
}

void KeyTable::add(KeyId id, Serial serial) {
  ASSERT(serial != 0);
  Array& array = arrays_[id.position % kArrays];
  if (++array.count * 100 > array.slots.size() * kLoadMax) resize(array);
  array.place({serial, id.check});
}

void KeyTable::remove(KeyId id, Serial serial) {
  Array& array = arrays_[id.position % kArrays];
  std::vector<Slot>& slots = array.slots;
  size_t hole = array.home_of(id.check);
  for (; slots[hole].serial != serial; hole = array.after(hole)) ASSERT(slots[hole].serial != 0);

  // A later slot moves into the hole if the hole lies on the way from its home.
  for (size_t at = array.after(hole); slots[at].serial != 0; at = array.after(at)) {
    const auto way_from = [&](size_t from) { return at - from + (at < from ? slots.size() : 0); };
    if (way_from(array.home_of(slots[at].check)) < way_from(hole)) continue;
    slots[hole] = slots[at];
    hole = at;
  }
  slots[hole] = {};
  if (--array.count * 100 < slots.size() * kLoadMin) resize(array);
}

void KeyTable::Array::place(Slot slot) {
  size_t at = home_of(slot.check);
  while (slots[at].serial != 0) at = after(at);
  slots[at] = slot;
}

void KeyTable::resize(Array& array) {
  const size_t size = (array.count * 100 + kLoadAfterResize - 1) / kLoadAfterResize;
  const std::vector<Slot> old = std::exchange(array.slots, std::vector<Slot>(size));
  for (const Slot slot : old) {
    if (slot.serial != 0) array.place(slot);
  }
  bytes_ += heap_bytes(array.slots) - heap_bytes(old);
}

}  // namespace cobnut::search
