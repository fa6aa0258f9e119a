// The cursor of SCAN. The number holds the whole state of the scan. It is below 2^46, because
// Lua prints only 14 digits of a number. One cursor serves all shards, since each shard is a range
// of hash slots.
//
//   bits 31-45  a range of hash slots. The value 2^d + i stands for the slots in
//               [i * 2^(14 - d), (i + 1) * 2^(14 - d)), and 0 for the start of the scan
//   bits  0-30  x, the top 31 bits of a key's hash
//
// A cursor says that the scan has returned all keys of the slots before the range, and those keys
// in the range whose top hash bits are below x. Keys whose hashes share these 31 bits are returned
// together. Growth, splits and merges of segments do not change the order of keys. So every key
// that exists from the first call to the last is returned, normally once.
#pragma once

#include <bit>
#include <cstdint>

#include "base/hash.h"

namespace cobnut {

constexpr uint64_t kScanEnd = 0;
constexpr int kScanHashBits = 31;

struct ScanPoint {
  uint32_t slot = 0;  // first hash slot of the range
  // log2 of the number of slots in the range. kUnknown means that the scan has not begun the range
  // yet, so it may choose any width.
  int width_log2 = kUnknown;
  uint64_t x = 0;
  static constexpr int kUnknown = -1;
};

inline ScanPoint scan_point(uint64_t cursor) {
  const uint32_t heap_index = static_cast<uint32_t>(cursor >> kScanHashBits) & (2 * kSlots - 1);
  if (heap_index == 0) return {};
  const int level = std::bit_width(heap_index) - 1;
  const int width_log2 = std::bit_width(kSlots) - 1 - level;
  const uint64_t x = cursor & ((uint64_t{1} << kScanHashBits) - 1);
  return {(heap_index - (1u << level)) << width_log2, x == 0 ? ScanPoint::kUnknown : width_log2, x};
}

inline uint64_t scan_cursor(const ScanPoint& point) {
  if (point.slot == 0 && point.x == 0) return 0;
  const int width_log2 = point.width_log2 == ScanPoint::kUnknown ? 0 : point.width_log2;
  const uint32_t heap_index = kSlots >> width_log2 | point.slot >> width_log2;
  return uint64_t{heap_index} << kScanHashBits | point.x;
}

inline uint64_t scan_x(Position position) {
  return (position & kHashMask) >> (kHashBits - kScanHashBits);
}

// Returns the hash slot at which a cursor continues. That slot decides which shard handles it.
inline uint32_t scan_cursor_slot(uint64_t cursor) { return scan_point(cursor).slot; }
// Returns the cursor for the start of a hash slot, or kScanEnd if `slot` is past the last one.
inline uint64_t scan_cursor_at(uint32_t slot) {
  return slot >= kSlots ? kScanEnd : scan_cursor({.slot = slot});
}

}  // namespace cobnut
