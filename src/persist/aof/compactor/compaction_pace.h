// Decides who goes first while a compaction runs and the disk is too slow for all: the clients that
// write, or the compaction.
//
// The log grows until the compaction ends, by what the compaction copies and by what others write.
// So others go first only as long as the log can stay within four times the living data. Above that
// measure the compaction is late and goes first, until it has copied twice as much as others have
// written since. So it gets two thirds of the disk at most, and nobody stops for all of a
// compaction.
#pragma once

#include <algorithm>
#include <cstdint>

namespace cobnut::aof {

struct CompactionSizes {  // in bytes
  uint64_t before = 0;    // the log when the compaction began
  uint64_t alive = 0;     // all keys
  uint64_t copied = 0;    // what it has copied so far
  uint64_t others = 0;    // what others have written since it began
};

// ENSURES: where others stop while the compaction is late, it ends with a log of four times
// `alive`, or of `before` and twice `alive` if that is more.
constexpr bool is_late(const CompactionSizes& sizes) {
  const uint64_t usual = 2 * sizes.alive;  // when a compaction begins
  const uint64_t room = usual - std::min(usual, sizes.before);
  return sizes.others > room + (sizes.alive + sizes.copied) / 2;
}

}  // namespace cobnut::aof
