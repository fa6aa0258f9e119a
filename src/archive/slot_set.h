// The slots of a shard, which a manifest writes as in "0-5460,6000".
#pragma once

#include <bitset>
#include <cstdlib>
#include <string>

#include "base/hash.h"

namespace cobnut::archive {

using SlotSet = std::bitset<kSlots>;

inline SlotSet slots_in(const std::string& text) {
  SlotSet slots;
  const char* at = text.c_str();
  while (*at != '\0') {
    char* end = nullptr;
    const size_t first = strtoul(at, &end, 10);
    const size_t last = *end == '-' ? strtoul(end + 1, &end, 10) : first;
    for (size_t slot = first; slot <= last && slot < kSlots; slot++) slots.set(slot);
    at = *end == '\0' ? end : end + 1;
  }
  return slots;
}

}  // namespace cobnut::archive
