// What the allocator and the kernel say of the process's memory. Asking them takes longer than all
// the rest of INFO, and the allocator's time grows with the threads. So until used_memory has
// changed by 64 KiB, the heap's metrics are those that the main thread takes each second.
// Any thread.
#pragma once

#include <cstdint>

#include "memory/large.h"

namespace cobnut {

struct MemorySample {  // bytes
  HeapStats heap;
  uint64_t resident = 0;
  uint64_t resident_peak = 0;  // it may miss a peak of the last 100 ms
  uint64_t machine_bytes = 0;
};

MemorySample sample_memory(uint64_t used_memory);

}  // namespace cobnut
