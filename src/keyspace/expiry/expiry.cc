// The expiry side of Table: arming cells (cells.h) and looking at them when the wheel says so.
#include <algorithm>
#include <cstring>

#include "keyspace/expiry/cells.h"
#include "keyspace/table/table.h"

namespace cobnut {

// Returns the first or second tick at which a key with this deadline has expired. A key is alive
// during the millisecond of its deadline. The tick's lowest bit is the wheel's generation. So after
// the wheel is renewed, the first of several equal items arms its cell for a different tick, which
// makes the others stale. The result is never 0, which means "not armed".
WheelTick Table::tick_of(int64_t deadline_ms) const {
  const int64_t due_ms = deadline_ms == INT64_MAX ? deadline_ms : deadline_ms + 1;
  const WheelTick due = std::clamp<WheelTick>(parts_.wheel.tick_of(due_ms), 1, kTickHorizon - 1);
  return due + ((due ^ parts_.wheel.generation()) & 1);
}

uint32_t* Table::armed_ticks(const Segment* segment) const {
  return reinterpret_cast<uint32_t*>(parts_.entries.pool().at(segment->armed));
}

bool Table::reserve_armed(Segment* segment) {
  if (segment->armed != kNoHandle) return true;
  segment->armed = parts_.entries.pool().allocate(kCells * sizeof(WheelTick));
  if (segment->armed == kNoHandle) return false;
  memset(armed_ticks(segment), 0, kCells * sizeof(WheelTick));
  return true;
}

// Without maxmemory the ticks stay, because the next key with a TTL can use them and their items.
void Table::drop_timed_key(Segment* segment) {
  DEBUG_ASSERT(segment->timed > 0);
  if (--segment->timed > 0 || segment->armed == kNoHandle || !parts_.eviction.settings().limited)
    return;
  const WheelTick* const ticks = armed_ticks(segment);
  const auto unarmed = static_cast<size_t>(std::count(ticks, ticks + kCells, WheelTick{0}));
  parts_.wheel.note_stale(kCells - unarmed);
  parts_.entries.pool().release(std::exchange(segment->armed, kNoHandle));
}

bool Table::is_armed_for(Position start, WheelTick tick) const {
  const SegmentRef ref = leaf(start);
  return ref && ref.segment()->armed != kNoHandle &&
         armed_ticks(ref.segment())[cell_of(start, ref.depth())] == tick;
}

[[gnu::noinline]] bool Table::arm(Position position, int64_t deadline_ms) {
  Segment* segment = leaf(position).segment();
  ASSERT(segment != nullptr);
  if (!reserve_armed(segment)) return false;
  const uint32_t cell = cell_of(position, segment->depth);
  WheelTick& armed = armed_ticks(segment)[cell];
  const WheelTick tick = tick_of(deadline_ms);
  if (armed != 0 && armed <= tick) return true;
  armed = tick;
  parts_.wheel.add(tick, wheel_item(cell_start(segment->base, segment->depth, cell), id_));
  return true;
}

namespace {

// A cell touches at most 3 homes, so 4 lines, and the stash.
constexpr uint32_t kCandidatesMax = (4 + kStashLines) * kLineSlots;

// The keys with an expiry in the homes that a cell touches: those of the cell and some of its
// neighbours'.
uint32_t expiring_near_cell(SegmentRef ref, uint32_t cell, Spot* spots) {
  uint32_t count = 0;
  const auto take = [&](Line* line, uint32_t among) {
    for_bits(among, [&](uint32_t i) {
      if (line->eviction[i] & kTtlBit) spots[count++] = {line, i};
    });
  };
  const uint32_t homes = ref.homes();
  const uint32_t first = cell * homes / kCells;
  const uint32_t last = ((cell + 1) * homes - 1) / kCells;
  uint32_t hints = 0;
  for (uint32_t home = first; home <= last; home++) {
    Line* line = ref.lines() + home;
    take(line, line->own());
    if (home + 1 < homes) take(line + 1, line[1].guests());
    hints |= line->hints();
  }
  for_bits(hints, [&](uint32_t s) {
    Line* stash = ref.lines() + homes + s;
    take(stash, stash->present());
  });
  return count;
}

}  // namespace

void Table::fire(Position start, WheelTick tick, int64_t now_ms, const OnExpired& on_expired) {
  if (!is_armed_for(start, tick)) return;
  const SegmentRef ref = leaf(start);
  const uint32_t cell = cell_of(start, ref.depth());
  armed_ticks(ref.segment())[cell] = 0;
  charge();
  Spot spots[kCandidatesMax];
  const uint32_t count = expiring_near_cell(ref, cell, spots);
  for (uint32_t i = 0; i < count; i++) prefetch(found_at(spots[i]).entry);
  int64_t next_ms = INT64_MAX;
  for (uint32_t i = 0; i < count; i++) {
    const Found found = found_at(spots[i]);
    const int64_t deadline_ms = parts_.maps.next_deadline_ms(db_, *found.entry);
    if (now_ms > deadline_ms) {
      const Position position = parts_.entries.position_of(handle_of(found));
      if (!on_expired(position, found)) continue;
      if (cell_of(position, ref.depth()) == cell) {
        const Entry& moved = *found_at(spots[i]).entry;  // a packed hash gets a smaller entry
        next_ms = std::min(next_ms, parts_.maps.next_deadline_ms(db_, moved));
      }
    } else if (deadline_ms < next_ms &&
               cell_of(parts_.entries.position_of(handle_of(found)), ref.depth()) == cell) {
      next_ms = deadline_ms;
    }
  }
  if (next_ms != INT64_MAX) arm(start, next_ms);
}

}  // namespace cobnut
