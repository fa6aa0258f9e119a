// Fetches a cache line that will be read soon. Any address is allowed, also one that is not mapped.
// The processor has to translate the address first, which takes some 30 ns on a virtual machine.
// Several prefetches close together overlap these translations; a single one waits for its own.
#pragma once

namespace cobnut {

// always_inline and asm: g++ 12 deletes functions that only prefetch, and calls of them.
[[gnu::always_inline]] inline void prefetch(const void* address) {
#if defined(__x86_64__)
  asm volatile("prefetcht0 %0" ::"m"(*static_cast<const char*>(address)));
#else
  asm volatile("prfm pldl1keep, [%0]" ::"r"(address));
#endif
}

// The same for a line that will be written: other cores give up their copies of it.
[[gnu::always_inline]] inline void prefetch_for_writing(const void* address) {
#if defined(__x86_64__)
  asm volatile("prefetchw %0" ::"m"(*static_cast<const char*>(address)));
#else
  asm volatile("prfm pstl1keep, [%0]" ::"r"(address));
#endif
}

}  // namespace cobnut
