// What the allocator and the kernel say of the process's memory. Asking them takes longer than all
// the rest of INFO, so an answer is used again for up to 100 ms. Any thread.
#pragma once

#include <cstdint>

#include "memory/large.h"

namespace cobnut {

struct MemorySample {  // bytes
  HeapStats heap;
  uint64_t resident = 0;  // always read anew
  uint64_t resident_peak = 0;
  uint64_t machine_bytes = 0;
};

// It asks anew if `used_memory` has changed, so that a client sees the effect of its write.
MemorySample sample_memory(uint64_t used_memory);
void forget_memory_sample();

}  // namespace cobnut
