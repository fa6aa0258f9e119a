// What MAP.STATS, INFO, /metrics and the console tell of the compressed values of a map, or of all.
#pragma once

#include <cstdint>

namespace cobnut {

struct CompressionStats {
  uint64_t values = 0;
  uint64_t stored_bytes = 0, saved_bytes = 0;  // their sum is the plain size of the values
  uint64_t dictionaries = 0;

  // Plain bytes for 100 stored ones.
  uint64_t ratio_percent() const {
    return stored_bytes == 0 ? 100 : (stored_bytes + saved_bytes) * 100 / stored_bytes;
  }
};

}  // namespace cobnut
