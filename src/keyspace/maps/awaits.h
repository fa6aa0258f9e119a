// Bit flags that say whether a reply about a key has to wait for the disk, for the backups, or for
// both. The key's map decides that (I28).
#pragma once

#include <cstdint>

namespace cobnut {

using Awaits = uint8_t;
constexpr Awaits kAwaitsNothing = 0, kAwaitsDisk = 1, kAwaitsBackups = 2, kAwaitsBoth = 3;

}  // namespace cobnut
