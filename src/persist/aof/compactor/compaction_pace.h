// Decides who goes first while a cycle runs and the disk is too slow for all: the clients that
// write, or the cycle.
//
// The log grows until the cycle ends, by what the cycle copies and by what others write. So others
// go first only as long as the log can stay within four times the living data. Above that measure
// the cycle is late and goes first, until it has copied twice as much as others have written since.
// So it gets two thirds of the disk at most, and nobody stops for all of a cycle.
#pragma once

#include <algorithm>
#include <cstdint>

namespace cobnut::data_log {

struct CycleSizes {     // in bytes
  uint64_t before = 0;  // the log when the cycle began
  uint64_t alive = 0;   // all keys
  uint64_t copied = 0;  // by the cycle
  uint64_t others = 0;  // what others have written since it began
};

// ENSURES: where others stop while the cycle is late, it ends with a log of four times `alive`, or
// of `before` and twice `alive` if that is more.
constexpr bool is_late(const CycleSizes& sizes) {
  const uint64_t usual = 2 * sizes.alive;  // when a cycle begins
  const uint64_t room = usual - std::min(usual, sizes.before);
  return sizes.others > room + (sizes.alive + sizes.copied) / 2;
}

}  // namespace cobnut::data_log
