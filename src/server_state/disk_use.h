// What a write does to the space that the AOF needs.
#pragma once

#include <cstdint>

namespace cobnut {

// A disk that fills up refuses the last of these first.
enum class DiskUse : uint8_t {
  kNothing,  // no write
  kFlush,    // removes all keys of a database
  kDelete,   // removes keys, or ranges of elements
  kPop,      // removes single elements
  kChange,   // any other write that needs no more memory
  kGrow,
};

}  // namespace cobnut
