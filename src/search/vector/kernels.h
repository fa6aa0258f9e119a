// The dot product of two rows of 8-bit numbers, in each instruction set that helps.
//
// All kernels give the same sum. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace cobnut::search::ann {

constexpr size_t kKernelStep = 64;

// REQUIRES: the numbers lie from -127 to 127, and their count is a multiple of kKernelStep.
using Kernel = int32_t (*)(const char* a, const char* b, size_t count);

// Those that this processor can run. The first is plain C++, and the last is the fastest.
std::vector<Kernel> usable_kernels();

}  // namespace cobnut::search::ann
