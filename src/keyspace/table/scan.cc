// Walks of Table that outlive changes of it: SCAN's cursor (scan.h) and the random key.
#include "keyspace/table/scan.h"

#include <algorithm>

#include "base/prefetch.h"
#include "keyspace/table/table.h"

namespace cobnut {
namespace {

constexpr size_t kLinesPerKey = 10;  // looked at for each key asked for, as Redis's COUNT
constexpr int kXAt = kHashBits - kScanHashBits;  // bit offset of a cursor's x in a position
static_assert(kXAt == kUnplacedBits);

// The first x (or, in a slot's own segment, position) whose home is at least `home`: the inverse of
// home_of, rounded up to what a cursor can say.
uint64_t first_spread_of(uint32_t home, uint32_t homes, int unit_log2) {
  const unsigned __int128 spread =
      ((static_cast<unsigned __int128>(home) << 64) + homes - 1) / homes;
  const unsigned __int128 unit = static_cast<unsigned __int128>(1) << unit_log2;
  return static_cast<uint64_t>((spread + unit - 1) >> unit_log2);
}

// Entries lie anywhere in memory, so those of a home are fetched at once.
void prefetch_home(const EntryStore& entries, SegmentRef ref, uint32_t home) {
  for_keys_of_home(ref, home,
                   [&](Spot spot, bool) { prefetch(entries.at(spot.line->handles[spot.index])); });
}

// One call of Table::scan(): it visits keys until it has seen enough keys or lines.
struct HomeWalk {
  const EntryStore& entries;
  const Table::Visit& visit;
  const size_t count;
  size_t visited = 0, lines = 0;

  bool is_done() const { return visited >= count || lines >= count * kLinesPerKey; }

  // Returns the next home. `has_all_slots`: the cursor's range covers all slots of the segment.
  [[gnu::flatten]] uint32_t visit_homes(SegmentRef ref, uint32_t home, const ScanPoint& at,
                                        bool has_all_slots) {
    prefetch_home(entries, ref, home);
    for (; home < ref.homes() && !is_done(); home++, lines++) {
      const Line* const line = ref.lines() + home;
      prefetch(line + kStashLines);
      if ((line[0].meta | line[1].meta) == 0) continue;
      if (home + 1 < ref.homes()) prefetch_home(entries, ref, home + 1);
      // Only the caller's cursor may point into the middle of a line.
      visit_home(ref, home, at, has_all_slots && (lines > 0 || at.x == 0));
    }
    return home;
  }

  // A position costs a hash of the key, so it is computed only if the key may not be due.
  void visit_home(SegmentRef ref, uint32_t home, const ScanPoint& at, bool takes_all) {
    for_keys_of_home(ref, home, [&](Spot spot, bool in_stash) {
      const Handle handle = spot.line->handles[spot.index];
      if ((in_stash || !takes_all) && !is_due(entries.position_of(handle), ref, home, at)) return;
      visit(*entries.at(handle));
      visited++;
    });
  }

  static bool is_due(Position key, SegmentRef ref, uint32_t home, const ScanPoint& at) {
    return home_of(key, ref.depth(), ref.homes()) == home &&
           slot_of(key) - at.slot < 1u << at.width_log2 && scan_x(key) >= at.x;
  }
};

}  // namespace

uint64_t Table::scan(uint64_t cursor, size_t count, const Visit& visit) const {
  ScanPoint at = scan_point(cursor);
  const uint32_t end = parts_.first_slot + parts_.slot_count;
  if (at.slot < parts_.first_slot) at = {.slot = parts_.first_slot};
  HomeWalk walk{parts_.entries, visit, std::max<size_t>(count, 1)};
  while (at.slot < end && !walk.is_done()) {
    const Position position = Position{at.slot} << kHashBits | at.x << kXAt;
    const SegmentRef ref = leaf(position);
    const int spanned_log2 = std::max(kSlotBits - static_cast<int>(ref.depth()), 0);
    if (at.width_log2 == ScanPoint::kUnknown) {
      at.width_log2 = std::min(spanned_log2, at.slot == 0 ? kSlotBits : std::countr_zero(at.slot));
    } else {
      at.width_log2 = std::min(at.width_log2, spanned_log2);  // split meanwhile: child by child
    }
    const uint32_t range_end = at.slot + (1u << at.width_log2);
    uint32_t next_home = 0;
    if (ref) {
      next_home = walk.visit_homes(ref, home_of(position, ref.depth(), ref.homes()), at,
                                   at.width_log2 == spanned_log2);
    } else {
      walk.lines++;
    }
    // On to the next line; after the last one (or in a range without keys) to the end of the
    // segment.
    const bool last = !ref || next_home == ref.homes();
    bool range_done = last;
    if (ref.depth() <= kSlotBits) {
      if (!last) at.x = first_spread_of(next_home, ref.homes(), 64 - kScanHashBits);
    } else {
      const Position base = base_of(position, ref.depth());
      const Position next =
          last ? leaf_end(position, ref.depth())
               : base + (first_spread_of(next_home, ref.homes(),
                                         kUnplacedBits + static_cast<int>(ref.depth()))
                         << kUnplacedBits);
      range_done = next == 0 || slot_of(next) != at.slot;
      at.x = scan_x(next);
    }
    if (range_done) at = {.slot = range_end};
  }
  return at.slot >= end ? scan_cursor_at(end) : scan_cursor(at);
}

Position Table::visit_segment(Position from, const std::function<void(Found)>& visit) const {
  constexpr uint32_t kAhead = 2;  // lines
  const SegmentRef ref = leaf(from);
  const bool was_merged = from != base_of(from, ref.depth());  // with one that the walk has passed
  const uint32_t lines = ref ? ref.segment()->line_count() : 0;
  for (uint32_t l = 0; l < lines; l++) {
    Line& line = ref.lines()[l];
    const Line& ahead = ref.lines()[std::min(l + kAhead, lines - 1)];
    for_bits(ahead.present(), [&](uint32_t i) { prefetch(parts_.entries.at(ahead.handles[i])); });
    for_bits(line.present(), [&](uint32_t i) {
      if (!was_merged || parts_.entries.position_of(line.handles[i]) >= from)
        visit(found_at({&line, i}));
    });
  }
  const Position next = leaf_end(from, ref.depth());
  return in_shard(next) ? next : 0;
}

namespace {

uint64_t next_random(uint64_t* state) {  // splitmix64
  uint64_t z = *state += 0x9E3779B97F4A7C15ull;
  z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9ull;
  z = (z ^ (z >> 27)) * 0x94D049BB133111EBull;
  return z ^ (z >> 31);
}

// Returns the index of the slot that has the nth key. It skips whole blocks first, because the
// compiler sums these with vector instructions.
size_t slot_of_nth_key(const uint32_t* slot_keys, size_t slots, uint64_t nth) {
  constexpr size_t kBlock = 32;
  size_t slot = 0;
  for (; slot + kBlock < slots; slot += kBlock) {
    uint32_t keys = 0;
    for (size_t i = 0; i < kBlock; i++) keys += slot_keys[slot + i];
    if (nth < keys) break;
    nth -= keys;
  }
  while (nth >= slot_keys[slot]) nth -= slot_keys[slot++];
  return slot;
}

// REQUIRES: the segment has more than `nth` keys.
Handle nth_key_of_segment(SegmentRef ref, uint64_t nth) {
  for (const Line* line = ref.lines();; line++) {
    for (uint32_t bits = line->present(); bits != 0; bits &= bits - 1) {
      if (nth-- == 0) return line->handles[std::countr_zero(bits)];
    }
  }
}

}  // namespace

// Picks a hash slot with a probability in proportion to its keys, by summing at most 16384 adjacent
// counters. Then it draws slots of that hash slot's lines until one holds a key. In a directory,
// only the first element that refers to a segment counts. A draw of a line that a small segment
// lacks is repeated.
const Entry* Table::random_entry(uint64_t random) const {
  ASSERT_OP(keys_, >, size_t{0});
  const uint64_t nth = (static_cast<unsigned __int128>(next_random(&random)) * keys_) >> 64;
  const SegmentRef root = root_[slot_of_nth_key(&slot_keys_[0], root_mask_ + 1, nth)];
  constexpr size_t kFewKeys = 32;  // nearly all draws would miss, so counting is faster
  if (keys_ <= kFewKeys && !root.is_directory() && root.depth() == top_depth())
    return parts_.entries.at(nth_key_of_segment(root, nth));
  constexpr uint32_t kLinesMax = kSegmentLines[kSegmentClasses - 1] - 1;
  for (;;) {
    SegmentRef ref = root;
    if (root.is_directory()) {
      const uint64_t i = next_random(&random) >> (64 - root.depth());
      ref = root.directory()[i];
      const uint64_t entries_of_leaf = uint64_t{1} << (root.depth() + kSlotBits - ref.depth());
      if (!ref || i % entries_of_leaf != 0) continue;
    }
    const uint64_t draw = next_random(&random);
    const uint32_t lines = root.is_directory() ? kLinesMax : ref.segment()->line_count();
    const uint32_t line_index = static_cast<uint32_t>((draw >> 32) * lines >> 32);
    if (line_index >= ref.segment()->line_count()) continue;
    const Line& line = ref.lines()[line_index];
    const uint32_t index = static_cast<uint32_t>((draw & UINT32_MAX) * kLineSlots >> 32);
    if ((line.present() >> index & 1) != 0) return parts_.entries.at(line.handles[index]);
  }
}

}  // namespace cobnut
