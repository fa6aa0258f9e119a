// Room for the text of a string that its entry holds in another form: as an integer, or compressed.
// The caller of Entry::text() supplies it, and may use it for one string after the other. It takes
// heap memory only for a compressed string, and at most 1 MiB. Owner: one thread.
#pragma once

#include <cstddef>
#include <memory>

#include "base/numbers.h"
#include "base/poison.h"

namespace cobnut {

class TextBuffer {
 public:
  // Uninitialized bytes. What an earlier call has returned is void. Under AddressSanitizer each
  // call frees it, so that a stale view is reported instead of showing the next string.
  char* room_for(size_t bytes) {
    if (!kHasAddressSanitizer && bytes <= sizeof digits_) return digits_;
    if (kHasAddressSanitizer || bytes > capacity_) {
      heap_ = std::make_unique_for_overwrite<char[]>(bytes);
      capacity_ = bytes;
    }
    return heap_.get();
  }

 private:
  char digits_[kIntTextMax];
  std::unique_ptr<char[]> heap_;
  size_t capacity_ = 0;
};

}  // namespace cobnut
