// From each key to the serial of its live document.
//
// The table keeps only 40 bits of a key's id, so the caller confirms a serial by its record. It
// consists of 256 arrays with linear probing. Each resizes alone, so no change takes long.
// Owner: one thread at a time. Cost: 14 to 20 bytes a key while it grows, and 36 at most.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "search/keys.h"
#include "search/segment/encoding.h"

namespace cobnut::search {

class KeyTable {
 public:
  // Calls `confirm(serial)` for each serial that may be the key's, until it returns true.
  template <typename Confirm>
  bool find(KeyId id, Confirm confirm) const {
    const Array& array = arrays_[id.position % kArrays];
    if (array.count == 0) return false;
    for (size_t at = array.home_of(id.check); array.slots[at].serial != 0; at = array.after(at)) {
      if (array.slots[at].check == id.check && confirm(array.slots[at].serial)) return true;
    }
    return false;
  }
  void prefetch_for(KeyId id) const;
  void add(KeyId id, Serial serial);
  void remove(KeyId id, Serial serial);  // REQUIRES: the pair was added

  size_t bytes() const { return bytes_; }

 private:
  static constexpr size_t kArrays = 256;

  struct [[gnu::packed]] Slot {
    Serial serial = 0;  // 0: free
    uint32_t check = 0;
  };
  struct Array {
    size_t home_of(uint32_t check) const { return check * slots.size() >> 32; }
    size_t after(size_t at) const { return at + 1 == slots.size() ? 0 : at + 1; }
    void place(Slot slot);

    std::vector<Slot> slots;
    size_t count = 0;
  };

  void resize(Array& array);

  std::array<Array, kArrays> arrays_;
  size_t bytes_ = sizeof(arrays_);
};

}  // namespace cobnut::search
