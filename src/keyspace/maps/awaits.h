// Bit flags that say what a reply about a key has to wait for, if the server's options ask for it.
// The key's map decides that (I28, W10).
#pragma once

#include <cstdint>

namespace cobnut {

using Awaits = uint8_t;
constexpr Awaits kAwaitsNothing = 0;
constexpr Awaits kAwaitsDisk = 1;  // the sync of appendfsync always
constexpr Awaits kAwaitsBackups = 2;
constexpr Awaits kAwaitsKernel = 4;  // Only the reply to a write waits for it.
constexpr Awaits kAwaitsAll = kAwaitsDisk | kAwaitsBackups | kAwaitsKernel;

}  // namespace cobnut
