// Compares two texts of one cell. A database may spell a value otherwise than the write that stored
// it, so the server and cobnut-store both judge a write's condition by this. Any thread.
#pragma once

#include "base/bytes.h"

namespace cobnut {

// True for equal bytes, for equal decimal numbers, and for equal JSON documents. In those, the
// order of members does not count, and each digit of a number does (O18).
bool is_same_cell(Bytes a, Bytes b);

}  // namespace cobnut
