// For tests whose bounds depend on the heap's pages.
#pragma once

#include <cstddef>

namespace cobnut::testing {

// Debian builds jemalloc for the largest page that a kernel of the processor may have.
#ifdef __aarch64__
constexpr size_t kHeapPageBytes = 64 << 10;
#else
constexpr size_t kHeapPageBytes = 4 << 10;
#endif

}  // namespace cobnut::testing
