// What a reply about a key waits for, as bits. The key's map decides (I28).
#pragma once

#include <cstdint>

namespace cobnut {

using Awaits = uint8_t;
constexpr Awaits kAwaitsNothing = 0, kAwaitsDisk = 1, kAwaitsBackups = 2, kAwaitsBoth = 3;

}  // namespace cobnut
