// Where the table keeps its keys: in lines of one cache line each, with room for 10 keys, and in
// segments of 64 or 93 lines. With very many shards, the only segment of a table may have 32.
//
// The position of a key says which line is its home (home_of). Higher positions have later homes,
// so the lines are in the order of the keys. A key is in one of three places:
//
//   its home line
//   the next line, where it is marked as foreign
//   the stash, the last 4 lines of the segment; the home line has hints that say which of them
//
// So a lookup reads one or two lines.
//
// A position is the slot of the key and 50 bits of its hash, of which the low 12 decide nothing
// here. A line keeps 8 bits of the hash of each key, the tag. These are the bits after the six or
// so that follow from the home, so that a segment can grow from 64 to 93 lines without reading most
// of its keys (known_spread). Cost: a line has 64 bytes and is 0.7 to 0.88 full while a table
// grows, which makes 7.3 to 9.1 bytes a key.
#pragma once

#include <atomic>
#include <bit>
#include <cstdint>
#include <cstring>

#include "base/assert.h"
#include "base/hash.h"
#include "base/poison.h"
#include "base/prefetch.h"
#include "base/simd.h"
#include "memory/pool.h"

namespace cobnut {

constexpr int kSlotBits = 64 - kHashBits;
constexpr int kUnplacedBits = 12;  // low bits of a position that place nothing
constexpr Position kPlacingMask = ~((Position{1} << kUnplacedBits) - 1);

// -- the line

constexpr uint32_t kLineSlots = 10;
constexpr uint32_t kStashLines = 4;
constexpr uint8_t kTtlBit = 0x80;  // of the eviction byte: the key or members of it expire; the
                                   // rest says how old it is (ages.h)

struct alignas(64) Line {
  static constexpr uint32_t kMask = (1u << kLineSlots) - 1;
  static constexpr int kHintsAt =
      2 * kLineSlots;  // 4 bits: stash lines that hold keys of this home
  static constexpr int kStashedAt = kHintsAt + kStashLines;  // 8 bits: how many (at most 40)

  uint32_t meta;  // present 10 . foreign 10 . stash hints 4 . stashed keys 8
  uint8_t tags[kLineSlots];
  uint8_t eviction[kLineSlots];
  Handle handles[kLineSlots];

  uint32_t present() const { return meta & kMask; }
  uint32_t foreign() const { return meta >> kLineSlots & kMask; }
  uint32_t free() const { return ~meta & kMask; }
  uint32_t own() const { return present() & ~(meta >> kLineSlots); }  // keys at home
  uint32_t guests() const { return present() & foreign(); }           // keys of the line before
  uint32_t hints() const { return meta >> kHintsAt & ((1u << kStashLines) - 1); }
  uint32_t matches(uint8_t tag) const {  // among all slots, present or not
    // The 16 bytes reach into `eviction`, which readers write. The mask drops these, but
    // ThreadSanitizer would report them.
    if constexpr (kHasThreadSanitizer) {
      uint8_t copy[simd::kBytes] = {};
      memcpy(copy, tags, sizeof tags);
      return simd::matches(copy, tag) & kMask;
    }
    return simd::matches(tags, tag) & kMask;
  }
  void set(uint32_t index, bool is_foreign, uint8_t tag, uint8_t eviction_byte, Handle handle) {
    tags[index] = tag;
    eviction[index] = eviction_byte;
    handles[index] = handle;
    meta |= 1u << index | static_cast<uint32_t>(is_foreign) << (kLineSlots + index);
  }
  void clear(uint32_t index) { meta &= ~(1u << index | 1u << (kLineSlots + index)); }
  void add_stashed(uint32_t stash_line) {
    meta = (meta | 1u << (kHintsAt + stash_line)) + (1u << kStashedAt);
  }
  void drop_stashed() {
    meta -= 1u << kStashedAt;
    if (meta >> kStashedAt == 0) meta &= (1u << kHintsAt) - 1;
  }
};
static_assert(sizeof(Line) == 64);

constexpr size_t kPlaceBytes = sizeof(Line) / kLineSlots;  // of one key

// Calls f(index) for each bit that is set.
template <typename F>
inline void for_bits(uint32_t bits, F f) {
  for (; bits != 0; bits &= bits - 1) f(static_cast<uint32_t>(std::countr_zero(bits)));
}

// -- the segment

enum class SegmentClass : uint8_t { kTiny, kSmall, kBig };
constexpr uint32_t kSegmentClasses = 3;
// Lines, the header included. 93, because eleven such segments fill a span of 64 KiB except for 64
// bytes, and because two steps of growth leave the fewest lines empty if each is by the square root
// of two: 64 to 93, and 93 to 128.
constexpr uint32_t kSegmentLines[kSegmentClasses] = {32, 64, 93};
constexpr uint32_t homes_of(SegmentClass c) {
  return kSegmentLines[static_cast<uint32_t>(c)] - 1 - kStashLines;
}
constexpr uint32_t slots_of_class(SegmentClass c) {
  return (kSegmentLines[static_cast<uint32_t>(c)] - 1) * kLineSlots;
}
constexpr size_t segment_bytes(SegmentClass c) {
  return kSegmentLines[static_cast<uint32_t>(c)] * sizeof(Line);
}

struct Segment;

// Is told when the store moves a segment that it uses.
class SegmentOwner {
 public:
  virtual void segment_moved(Segment* segment) = 0;

 protected:
  ~SegmentOwner() = default;
};

// Expiry is armed for 64 equal parts of a segment's range (cells.h) and not for its lines, so that
// nothing changes when the segment gets more lines.
constexpr uint32_t kCells = 64;

struct alignas(64) Segment {
  SegmentOwner* owner;  // nullptr: not published yet
  Position base;        // first position of its range
  uint32_t index;       // in its class, SegmentStore's own
  Handle armed;         // kCells armed ticks in a block of the pool, or kNoHandle
  uint16_t keys;
  uint8_t depth;  // bits of the position that all of its keys share
  SegmentClass segment_class;
  uint32_t lacks_maps;  // a bit for each map that is known to have no key here (map_hand.h)

  uint32_t homes() const { return homes_of(segment_class); }
  Line* lines() { return reinterpret_cast<Line*>(this + 1); }  // homes, then the stash
  uint32_t line_count() const { return kSegmentLines[static_cast<uint32_t>(segment_class)] - 1; }
};
static_assert(sizeof(Segment) == 64);

// A place in the root: it leads to a segment, or to the directory of one slot. It also has the
// depth and the class of the segment, so that a lookup need not read the segment's header. Pointers
// have 48 bits and are aligned to 64 bytes, which leaves 6 bits for the depth.
class SegmentRef {
 public:
  SegmentRef() = default;
  static SegmentRef empty(uint32_t depth) { return SegmentRef(depth); }
  static SegmentRef of(const Segment* segment) {
    return SegmentRef(reinterpret_cast<uint64_t>(segment) | segment->depth |
                      uint64_t{segment->homes()} << kHomesAt |
                      static_cast<uint64_t>(segment->segment_class) << kClassAt);
  }
  static SegmentRef directory_of(const SegmentRef* entries, uint32_t bits) {
    return SegmentRef(reinterpret_cast<uint64_t>(entries) | bits | kDirectoryBit);
  }

  bool is_directory() const { return (bits_ & kDirectoryBit) != 0; }
  SegmentRef* directory() const { return reinterpret_cast<SegmentRef*>(bits_ & kPointerMask); }
  Segment* segment() const { return reinterpret_cast<Segment*>(bits_ & kPointerMask); }
  Line* lines() const { return segment()->lines(); }
  uint32_t depth() const { return bits_ & 63; }  // of a directory: log2 of its entries
  SegmentClass segment_class() const { return static_cast<SegmentClass>(bits_ >> kClassAt & 3); }
  uint32_t homes() const { return static_cast<uint32_t>(bits_ >> kHomesAt); }
  explicit operator bool() const { return (bits_ & kPointerMask) != 0; }

 private:
  static constexpr uint64_t kPointerMask = ((uint64_t{1} << 48) - 1) & ~uint64_t{63};
  static constexpr uint64_t kDirectoryBit = uint64_t{1} << 48;
  static constexpr int kClassAt = 49, kHomesAt = 56;
  explicit SegmentRef(uint64_t bits) : bits_(bits) {}

  uint64_t bits_ = 0;
};

// -- placing

// By how many bits a position is shifted left, so that the bits come first that say where in its
// segment a key is. If a segment has several slots (depth below 14), only the hash decides that:
// otherwise the keys of one hash tag would all be in a few lines.
inline uint32_t spread_shift(uint32_t depth) { return depth < kSlotBits ? kSlotBits : depth; }
// The placing bits below the prefix, left-aligned.
inline uint64_t spread(Position position, uint32_t depth) {
  return (position & kPlacingMask) << spread_shift(depth);
}
constexpr int kKnownBits = 14;  // of a spread: 6, and the tag
inline uint8_t tag_of(Position position, uint32_t depth) {
  return static_cast<uint8_t>(position << spread_shift(depth) >> (64 - kKnownBits));
}
inline uint32_t home_of(Position position, uint32_t depth, uint32_t homes) {
  return static_cast<uint32_t>((static_cast<unsigned __int128>(spread(position, depth)) * homes) >>
                               64);
}
inline Position base_of(Position position, uint32_t depth) {
  return depth == 0 ? 0 : position >> (64 - depth) << (64 - depth);
}

// The top kKnownBits of spread() for the keys that have this home and this tag. kSpreadUnknown: two
// such keys may differ in them (never with 93 lines, one key in six with 64, always with 32).
constexpr uint32_t kSpreadUnknown = UINT32_MAX;
uint32_t known_spread(uint32_t home, uint32_t homes, uint8_t tag);

// A slot of a line.
struct Spot {
  Line* line = nullptr;
  uint32_t index = 0;
  explicit operator bool() const { return line != nullptr; }
  // Sets the eviction byte to change(byte). Readers that share the shard may do so at the same
  // time, and one change may be lost. A line that is only read stays with all cores.
  template <typename Change>
  void change_eviction(Change change) const {
    const std::atomic_ref<uint8_t> byte(line->eviction[index]);
    const uint8_t before = byte.load(std::memory_order_relaxed), after = change(before);
    if (after != before) byte.store(after, std::memory_order_relaxed);
  }
  // The spot of a handle that stands in a line.
  static Spot of(Handle* slot) {
    auto* const line =
        reinterpret_cast<Line*>(reinterpret_cast<uintptr_t>(slot) & ~(alignof(Line) - 1));
    return {line, static_cast<uint32_t>(slot - line->handles)};
  }
};

// Puts a key into its home line, the next one, or the stash. May move one other key to make room.
// No spot: the segment is full.
Spot place_key(SegmentRef ref, Position position, Handle handle, uint8_t eviction);
// Takes the key at `spot` out.
void clear_key(SegmentRef ref, Position position, Spot spot);

// Calls f(spot, in_stash) for every key whose home is `home`. Keys in the stash may have another
// home, which the caller has to check.
template <typename F>
inline void for_keys_of_home(SegmentRef ref, uint32_t home, F f) {
  Line* lines = ref.lines();
  const uint32_t homes = ref.homes();
  Line* line = lines + home;
  for_bits(line->own(), [&](uint32_t i) { f(Spot{line, i}, false); });
  if (home + 1 < homes)
    for_bits(line[1].guests(), [&](uint32_t i) { f(Spot{line + 1, i}, false); });
  for_bits(line->hints(), [&](uint32_t s) {
    Line* stash = lines + homes + s;
    for_bits(stash->present(), [&](uint32_t i) { f(Spot{stash, i}, true); });
  });
}

}  // namespace cobnut
