// How the expiry wheel finds keys: the range of a segment is cut into 64 equal cells, and the wheel
// has at most one item for each cell, not for each key. The segment keeps the tick of that item in
// an array; 0: there is none. Always true:
//
//   a key with an expiry is in a cell that is armed for the key's tick or an earlier one;
//   if armed[cell] is t, the wheel has the item (t, wheel_item(cell_start, table)).
//
// Cells do not change when a segment gets more lines, and a split cuts them in half from the same
// start. So a growing table goes on using its items. Old items do remain when a cell is armed anew,
// when segments merge and when a table is flushed. When an item fires, its tick is compared with
// that of the cell, and an old one is dropped. When there are more old items than cells, all items
// fire at once (Wheel::renew): else keys with a short time to live would fill the wheel until those
// with a long one expire.
//
// Cost: 256 bytes for a segment with expiries (0.4 a key), and one item for 8 to 12 keys.
#pragma once

#include "keyspace/expiry/wheel.h"
#include "keyspace/table/segment.h"

namespace cobnut {

// A key that has expired goes at most so much after its deadline: Table::tick_of() takes every
// second tick.
constexpr int64_t kExpiryTickMs = 2 * kWheelTickMs;

inline uint32_t cell_of(Position position, uint32_t depth) {
  return static_cast<uint32_t>(spread(position, depth) >> (64 - std::bit_width(kCells - 1)));
}
inline Position cell_start(Position base, uint32_t depth, uint32_t cell) {
  return base | uint64_t{cell} << (64 - std::bit_width(kCells - 1)) >>
                    (depth < kSlotBits ? kSlotBits : depth);
}

inline uint64_t wheel_item(Position start, uint32_t table_id) { return start | table_id; }
inline Position item_start(uint64_t item) { return item & kPlacingMask; }
inline uint32_t item_table(uint64_t item) { return static_cast<uint32_t>(item & ~kPlacingMask); }

}  // namespace cobnut
