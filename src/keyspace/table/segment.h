// The memory layout of the hash table. A "line" is a bucket: one 64-byte cache line with 10 slots
// for keys. (These slots are not the hash slots of Redis Cluster.) A "segment" is a small hash
// table of lines, and table.h says how a key's segment is found.
//
// A line:
//
//   byte  0        4              14             24                             64
//         +--------+--------------+--------------+------------------------------+
//         | meta   | tags         | eviction     | handles                      |
//         | 4 B    | 10 x 1 B     | 10 x 1 B     | 10 x 4 B                     |
//         +--------+--------------+--------------+------------------------------+
//
//   meta, bit  31           24 23         20 19              10 9                0
//             +---------------+-------------+------------------+------------------+
//             | stashed keys  | stash hints | foreign          | present          |
//             +---------------+-------------+------------------+------------------+
//
//   present       one bit for each slot, set if the slot holds a key
//   foreign       one bit for each slot, set if the key's home is the previous line
//   stash hints   one bit for each stash line, set if it may hold keys whose home is this line
//   stashed keys  the number of keys in the stash whose home is this line
//   tag           8 bits of the key's hash
//   eviction      kTtlBit in bit 7, and the key's age for eviction in bits 0-6
//   handle        the 32-bit address of the key's entry (entry.h) in the shard's pool
//
// A segment with H home lines:
//
//   byte  0        64       128            64 H       64 (H + 1)                64 (H + 5)
//         +--------+--------+--------+-----+----------+---------+-----+---------+
//         | header | home 0 | home 1 | ... | home H-1 | stash 0 | ... | stash 3 |
//         +--------+--------+--------+-----+----------+---------+-----+---------+
//
//   header, byte  0       8      16      20      24     26      27      28           32      34
//                 +-------+------+-------+-------+------+-------+-------+------------+-------+---
//                 | owner | base | index | armed | keys | depth | class | lacks_maps | timed |
//                 +-------+------+-------+-------+------+-------+-------+------------+-------+---
//
//   class   lines   H  slots  bytes
//   kTiny      32  27    310   2048  only as a table's sole segment, with over 256 shards
//   kSmall     64  59    630   4096
//   kBig       93  88    920   5952
//
// A key's 64-bit "position" is its hash slot (14 bits) followed by 50 bits of its hash. The
// position chooses the key's home line (home_of), and its low 19 bits play no part in that. Higher
// hashes have later homes, so the lines of a segment are in the order of the hashes. A key is
// stored in its home line, or in the next line as a foreign key, or else in the stash. So a lookup
// reads one or two lines, and a stash line only if the home line has a hint for it.
//
// About six bits of the hash choose the home, and the tag is the next eight. Home and tag together
// therefore reveal enough of the hash for a segment to grow from 64 to 93 lines without reading
// most of its keys (known_spread).
//
// The nearest known design is Dash (Lu et al., VLDB 2020), which Dragonfly uses too. It also has
// segments under extendible hashing, a choice of two neighbouring buckets, displacement, and stash
// buckets, and it compares all one-byte tags of a bucket at once with SIMD. This table differs
// from the published Dash in these ways:
//
//   - A bucket is a single cache line, because it holds 4-byte handles instead of keys and values.
//   - Segments are ordered by hash slot, so listing a slot's keys needs no second index.
//   - A full segment grows by about half before it splits, which keeps the lines fuller.
//   - Buckets have no locks or version numbers, because the shard's lock protects the table.
//   - The state for eviction and expiry is part of the lines and segments.
//
// Cost: lines are 70 to 88 % full while a table grows, which makes 7.3 to 9.1 bytes a key.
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
// Low bits of a position that choose neither its segment nor its line. A cursor of SCAN has no room
// for them (scan.h).
constexpr int kUnplacedBits = 19;
constexpr Position kPlacingMask = ~((Position{1} << kUnplacedBits) - 1);

// -- lines

constexpr uint32_t kLineSlots = 10;
constexpr uint32_t kStashLines = 4;
// This bit of a slot's eviction byte is set if the key or some of its members can expire. The other
// seven bits hold the key's age (ages.h).
constexpr uint8_t kTtlBit = 0x80;

struct alignas(64) Line {
  static constexpr uint32_t kMask = (1u << kLineSlots) - 1;
  // Offsets of two bit fields in `meta`. The 4 hint bits say which stash lines hold keys of this
  // home, and the 8 bits after them count those keys (at most 40).
  static constexpr int kHintsAt = 2 * kLineSlots;
  static constexpr int kStashedAt = kHintsAt + kStashLines;

  uint32_t meta;  // four bit fields, drawn at the top of this file
  uint8_t tags[kLineSlots];
  uint8_t eviction[kLineSlots];
  Handle handles[kLineSlots];

  uint32_t present() const { return meta & kMask; }
  uint32_t foreign() const { return meta >> kLineSlots & kMask; }
  uint32_t free() const { return ~meta & kMask; }
  // Returns a mask of the slots whose keys have this line as their home.
  uint32_t own() const { return present() & ~(meta >> kLineSlots); }
  // Returns a mask of the slots whose keys have the previous line as their home.
  uint32_t guests() const { return present() & foreign(); }
  uint32_t hints() const { return meta >> kHintsAt & ((1u << kStashLines) - 1); }
  // Returns a mask of the slots that have this tag, including free slots.
  uint32_t matches(uint8_t tag) const {
    // The 16-byte SIMD load reaches into `eviction`, which readers write concurrently. The mask
    // discards those bytes, but ThreadSanitizer would report a race.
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

// One key's share of a line, rounded down.
constexpr size_t kPlaceBytes = sizeof(Line) / kLineSlots;

// Calls f(index) for each bit that is set.
template <typename F>
inline void for_bits(uint32_t bits, F f) {
  for (; bits != 0; bits &= bits - 1) f(static_cast<uint32_t>(std::countr_zero(bits)));
}

// -- segments

enum class SegmentClass : uint8_t { kTiny, kSmall, kBig };
constexpr uint32_t kSegmentClasses = 3;
// The number of lines in a segment of each class, including the header. The largest has 93 for two
// reasons. Eleven such segments fill a 64 KiB span except for 64 bytes. And doubling in two steps
// leaves the fewest lines empty if each step grows by the square root of two: 64 to 93, and 93 to
// 128.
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

// The owner of a segment is notified when SegmentStore moves that segment to another address.
class SegmentOwner {
 public:
  virtual void segment_moved(Segment* segment) = 0;

 protected:
  ~SegmentOwner() = default;
};

// Expiry timers are kept for each of 64 equal parts of a segment's range, called cells (cells.h).
// They are not kept for each line, so they stay valid when the segment gets more lines.
constexpr uint32_t kCells = 64;

struct alignas(64) Segment {
  SegmentOwner* owner;  // nullptr until the segment is published in a table
  Position base;        // first position of the range that the segment covers
  uint32_t index;       // index among the segments of its class; only SegmentStore uses it
  Handle armed;  // a pool block with the timer tick of each of the kCells cells, or kNoHandle
  uint16_t keys;
  uint8_t depth;  // number of leading position bits that all its keys share
  SegmentClass segment_class;
  uint32_t lacks_maps;  // one bit for each map that is known to have no key here (map_hand.h)
  uint16_t timed;       // number of keys that have kTtlBit

  uint32_t homes() const { return homes_of(segment_class); }
  Line* lines() { return reinterpret_cast<Line*>(this + 1); }  // the home lines, then the stash
  uint32_t line_count() const { return kSegmentLines[static_cast<uint32_t>(segment_class)] - 1; }
};
static_assert(sizeof(Segment) == 64);

// A tagged pointer in a table's root or in a directory. It points to a segment, or to the
// directory of one hash slot. It also holds the segment's depth and class, so that a lookup need
// not read the segment's header. Pointers have 48 bits and are aligned to 64 bytes, which leaves
// the low 6 bits for the depth.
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
  uint32_t depth() const { return bits_ & 63; }  // for a directory, log2 of its length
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

// -- from a position to a line

// Returns how far to shift a position left, so that it begins with the bits that choose a line in
// its segment. If a segment covers several hash slots (depth below 14), only the hash chooses the
// line. Otherwise all keys with one hash tag would crowd into a few lines.
inline uint32_t spread_shift(uint32_t depth) { return depth < kSlotBits ? kSlotBits : depth; }
// Returns the bits of a position that choose a line and a tag in its segment, left-aligned.
inline uint64_t spread(Position position, uint32_t depth) {
  return (position & kPlacingMask) << spread_shift(depth);
}
constexpr int kKnownBits = 14;  // the top bits of spread() that home (6) and tag (8) cover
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

// known_spread() returns the top kKnownBits of spread() for the keys that have this home and this
// tag. It returns kSpreadUnknown if two such keys may differ in those bits. That happens never with
// 93 lines, for one key in six with 64 lines, and always with 32.
constexpr uint32_t kSpreadUnknown = UINT32_MAX;
uint32_t known_spread(uint32_t home, uint32_t homes, uint8_t tag);

// Identifies one slot of one line.
struct Spot {
  Line* line = nullptr;
  uint32_t index = 0;
  explicit operator bool() const { return line != nullptr; }
  bool operator==(const Spot&) const = default;
  // Sets the eviction byte to change(byte). Readers that share the shard may do so concurrently,
  // and one of their changes may be lost. An unchanged byte is not written, so that all cores keep
  // their copies of the cache line.
  template <typename Change>
  void change_eviction(Change change) const {
    const std::atomic_ref<uint8_t> byte(line->eviction[index]);
    const uint8_t before = byte.load(std::memory_order_relaxed), after = change(before);
    if (after != before) byte.store(after, std::memory_order_relaxed);
  }
  // Returns the Spot for a pointer to an element of Line::handles.
  static Spot of(Handle* slot) {
    auto* const line =
        reinterpret_cast<Line*>(reinterpret_cast<uintptr_t>(slot) & ~(alignof(Line) - 1));
    return {line, static_cast<uint32_t>(slot - line->handles)};
  }
};

// Puts a key into its home line, the next line, or the stash. It may move one other key to make
// room. Returns an empty Spot if the segment has no room for the key.
Spot place_key(SegmentRef ref, Position position, Handle handle, uint8_t eviction);
// Removes the key at `spot` from its segment.
void clear_key(SegmentRef ref, Position position, Spot spot);

// Calls f(spot, in_stash) for every key whose home is `home`. It also reports the other keys in the
// same stash lines, so the caller has to check the home of a key in the stash.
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
