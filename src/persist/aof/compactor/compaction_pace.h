// Decides whether writing clients or the compaction get priority on a disk too slow for both.
//
// The AOF grows until the compaction ends. Clients have priority as long as the AOF can stay within
// four times the live data. Beyond that, the compaction is *late*, and gets priority. It keeps the
// priority until it has copied two bytes for each byte that clients have written since it became
// late. So clients get at least a third of the disk's bandwidth, and never wait until its end.
#pragma once

#include <algorithm>
#include <cstdint>

namespace cobnut::aof {

struct CompactionSizes {  // in bytes
  uint64_t before = 0;    // the log when the compaction began
  uint64_t alive = 0;     // the live data: one copy of all keys
  uint64_t copied = 0;    // what the compaction has copied so far
  uint64_t others = 0;    // what other writers have appended since the compaction began
};

// Returns true if the compaction needs priority over writing clients. This bounds the AOF at
// max(4 * alive, before + 2 * alive) bytes.
constexpr bool is_late(const CompactionSizes& sizes) {
  const uint64_t usual = 2 * sizes.alive;  // the usual size of the log when a compaction begins
  const uint64_t room = usual - std::min(usual, sizes.before);
  return sizes.others > room + (sizes.alive + sizes.copied) / 2;
}

}  // namespace cobnut::aof
