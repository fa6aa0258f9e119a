// How far the disk and the backups must have the stream of changes before a reply may leave (I28).
// The two differ only if a map waits for less than the server does. 0: nothing is awaited.
#pragma once

#include <algorithm>
#include <cstdint>

#include "keyspace/maps/awaits.h"

namespace cobnut {

struct AwaitedPositions {
  uint64_t disk = 0;
  uint64_t backups = 0;

  static AwaitedPositions both(uint64_t position) { return {position, position}; }
  bool any() const { return (disk | backups) != 0; }
  void raise(const AwaitedPositions& to, Awaits which = kAwaitsBoth) {
    if (which & kAwaitsDisk) disk = std::max(disk, to.disk);
    if (which & kAwaitsBackups) backups = std::max(backups, to.backups);
  }
  void lower(uint64_t to) { *this = {std::min(disk, to), std::min(backups, to)}; }
};

}  // namespace cobnut
