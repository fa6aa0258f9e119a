// The change feed positions that the disk and the backups must reach before a reply may be sent
// (I28). The two differ only if a map requires less durability than the server does. 0 means that
// the reply need not wait.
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
  void raise(const AwaitedPositions& to, Awaits which = kAwaitsAll) {
    if (which & kAwaitsDisk) disk = std::max(disk, to.disk);
    if (which & kAwaitsBackups) backups = std::max(backups, to.backups);
  }
  void lower(uint64_t to) { *this = {std::min(disk, to), std::min(backups, to)}; }
};

}  // namespace cobnut
