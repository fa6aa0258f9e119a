// What a lookup computes from a position before it reads a line of the table (segment.h). A batch
// keeps it between its prefetch steps. It is void after the next change of the table.
#pragma once

#include <cstdint>

namespace cobnut {

struct Line;

struct TableProbe {
  Line* home;  // nullptr: no segment has this position
  uint8_t tag;
};

}  // namespace cobnut
