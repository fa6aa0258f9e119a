// The home line and the tag of a key (segment.h), which a lookup computes from the key's position
// before it reads any line. A batch keeps them between its prefetch steps. The next change of the
// table invalidates them.
#pragma once

#include <cstdint>

namespace cobnut {

struct Line;

struct TableProbe {
  Line* home;  // nullptr if no segment covers the key's position
  uint8_t tag;
};

}  // namespace cobnut
