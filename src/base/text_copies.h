// Copies of texts that keep their addresses and are freed together. The first KiB lies in the
// object itself, so a small command allocates nothing. Owner: one thread.
#pragma once

#include <cstring>
#include <memory_resource>

#include "base/bytes.h"

namespace cobnut {

class TextCopies {
 public:
  Bytes add(Bytes text) {
    if (text.empty()) return "";
    auto* const copy = static_cast<char*>(memory_.allocate(text.size(), 1));
    memcpy(copy, text.data(), text.size());
    return {copy, text.size()};
  }

 private:
  char first_[1024];
  std::pmr::monotonic_buffer_resource memory_{first_, sizeof first_};
};

}  // namespace cobnut
