// RunningSum computes the checksum of a frame's records when they come in several parts. The result
// equals aof::sum_of() of all parts together.
#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "base/xxh3.h"
#include "persist/aof/files/log_format.h"

namespace cobnut::archive {

class RunningSum {
 public:
  void add(Bytes part) {
    if (!has_parts_) XXH3_64bits_reset(&state_);
    has_parts_ = true;
    XXH3_64bits_update(&state_, part.data(), part.size());
  }
  // Adds the last part and returns the checksum. The object is then ready for another frame.
  uint32_t finish(Bytes last_part) {
    if (!has_parts_) return aof::sum_of(last_part);
    add(last_part);
    has_parts_ = false;
    return static_cast<uint32_t>(XXH3_64bits_digest(&state_));
  }

 private:
  XXH3_state_t state_{};
  bool has_parts_ = false;
};

}  // namespace cobnut::archive
