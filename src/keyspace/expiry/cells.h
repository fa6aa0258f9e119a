// How the expiry wheel (wheel.h) finds expired keys. The range of a segment is divided into 64
// equal "cells", and the wheel has one current item for each cell with a deadline, instead of one
// for each key. A cell is "armed" for the tick of that item. The segment keeps these ticks in the
// array `armed`, where 0 means not armed. Two invariants hold:
//
//   - A key with a TTL is in a cell that is armed for the key's tick or an earlier one.
//   - If armed[cell] is t, the wheel has the item (t, wheel_item(cell_start, table)).
//
// Cells do not change when a segment gets more lines, and a split halves each cell and keeps its
// start. So a growing table keeps using its items. But stale items stay in the wheel when a cell is
// armed again, when segments merge, and when a table is flushed. An item that fires is compared
// with its cell's tick, and is dropped if it is stale. When stale items outnumber the cells, all
// items are fired at once (Wheel::renew). Otherwise keys with a short TTL would fill the wheel with
// stale items until the keys with a long TTL expire.
//
// With maxmemory, a segment frees its ticks when it loses its last key with a deadline. Its items
// are then stale, and go as soon as they are half of the wheel (Wheel::drop_stale). Otherwise the
// timers of removed keys would take the room of evictable keys, until none is left to evict.
//
// Cost: 256 bytes for a segment that has TTLs (0.4 bytes a key), and one item for 8 to 12 keys.
#pragma once

#include "keyspace/expiry/wheel.h"
#include "keyspace/table/segment.h"

namespace cobnut {

// The longest delay from a key's deadline to its timer. It is two ticks of the wheel, because
// Table::tick_of() uses only every second tick.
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
