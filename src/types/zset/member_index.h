// Maps a member's hash to the leaf of a large sorted set that holds the member. It is an extendible
// hash table. Each bucket fills one cache line, and is called a line.
//
//   directory (top bits of the hash) -> segment (up to 64 lines) -> line (12 entries)
//
// An entry stores only a tag (one byte of the hash) and a 4-byte leaf number. To rehash a segment
// that grows or splits, the index asks the leaf for the hashes of its members with that tag.
// Entries with the same tag and leaf are interchangeable. A full line overflows into the next
// line of its segment. Lines are ordered by hash, and splits keep that order. So a scan by hash
// visits every member that exists during the whole scan, even if the index grows or shrinks.
//
// A slot takes 5.33 bytes, and a growing index is 44 to 87 % full. That makes 6 to 12 bytes per
// member, and 8.2 at 1M members. A lookup costs one or two cache misses. A segment splits in about
// 30 us. Owner: the thread that holds the shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/simd.h"

namespace cobnut::zset {

// The interface through which the index allocates the sorted set's memory and reads its leaves.
class IndexOwner {
 public:
  virtual char* allocate_block(size_t bytes) = 0;
  virtual void release_block(char* block, size_t bytes) = 0;
  static constexpr size_t kLeafElementsMax = 255;
  // Writes the hashes of the leaf's members that have this tag to `hashes`, in a repeatable order.
  // Returns how many it wrote.
  virtual size_t hashes_in_leaf(uint32_t leaf, uint8_t tag, uint64_t* hashes) const = 0;
  virtual void prefetch_leaf(uint32_t leaf) const = 0;

 protected:
  ~IndexOwner() = default;
};

inline uint8_t tag_of(uint64_t hash) { return static_cast<uint8_t>(hash); }

struct IndexLine;

class MemberIndex {
 public:
  explicit MemberIndex(IndexOwner& owner, uint32_t lines_log2_max = kLinesLog2Max)
      : owner_(owner), lines_log2_max_(lines_log2_max) {}
  MemberIndex(const MemberIndex&) = delete;
  MemberIndex& operator=(const MemberIndex&) = delete;

  // Calls match(leaf) for each leaf that may hold a member with this hash, until it returns true.
  // Returns whether it did.
  template <typename Match>
  bool find(uint64_t hash, Match match) const;
  void prefetch(uint64_t hash) const;

  // Allocates segments for about `entries` entries. REQUIRES: the index is empty.
  void prepare(size_t entries);
  // Makes room for one more entry with this hash. Call it before the member is added to a leaf,
  // because growing the index reads the members of the leaves.
  void reserve(uint64_t hash);
  void insert(uint64_t hash, uint32_t leaf);  // REQUIRES: reserve(hash) was called
  // Returns true if insert() has room for this hash. Other inserts may have used up the room that
  // reserve() made.
  bool has_room(uint64_t hash) const;
  // replace() points an entry to another leaf, and erase() removes it. REQUIRES: the entry exists.
  void replace(uint64_t hash, uint32_t from_leaf, uint32_t to_leaf);
  void erase(uint64_t hash, uint32_t leaf);
  // Merges or shrinks the segment of `hash` if it has become sparse. Call it after erase(), once
  // the leaves hold exactly the members that have entries.
  void settle(uint64_t hash);

  // An index entry that line_of() reports to a scan.
  struct Candidate {
    uint32_t leaf;
    uint8_t tag;
    bool operator==(const Candidate&) const = default;
  };
  // Fills `out` with each distinct entry that may belong to the line of `hash`, including
  // overflowed ones. Returns the greatest hash that maps to that line, so that a scan can continue
  // after it.
  uint64_t line_of(uint64_t hash, std::vector<Candidate>* out) const;

  // Copies the index of another set whose leaves have the same numbers. REQUIRES: this index is
  // empty.
  void copy_from(const MemberIndex& other);
  bool free_some();  // frees one segment; returns false once everything is freed

 private:
  static constexpr uint32_t kLinesLog2Max = 6;  // a segment has at most 64 lines, or 4 KiB
  struct Segment;

  Segment* segment_of(uint64_t hash) const {
    return directory_[depth_ == 0 ? 0 : hash >> (64 - depth_)];
  }
  static IndexLine* lines_of(Segment* segment) { return reinterpret_cast<IndexLine*>(segment); }
  Segment* new_segment(uint32_t depth, uint32_t lines_log2);
  void drop_segment(Segment* segment);
  static void place(Segment* segment, uint64_t hash, uint32_t leaf);
  std::pair<IndexLine*, uint32_t> entry_of(uint64_t hash, uint32_t leaf) const;
  template <typename Place>
  void for_each_hash(Segment* segment, uint64_t prefix, Place place_entry);
  void set_directory(Segment* segment, uint64_t hash);
  void split(Segment* segment, uint64_t hash);
  void resize_directory(uint32_t depth);
  void resize(Segment* segment, uint64_t hash, uint32_t lines_log2);
  size_t directory_bytes() const { return (size_t{1} << depth_) * sizeof(Segment*); }

  IndexOwner& owner_;
  Segment** directory_ = nullptr;  // 2^depth_ segment pointers; nullptr before the first entry
  uint32_t depth_ = 0;        // number of hash bits that index directory_; no segment is deeper
  uint32_t deepest_ = 0;      // number of segments whose depth equals depth_
  size_t freed_entries_ = 0;  // number of directory slots that free_some() has processed
  const uint32_t lines_log2_max_;  // log2 of the maximum lines per segment; tests lower it
};

constexpr uint32_t kLineEntries = 12;

struct IndexLine {
  uint8_t tags[kLineEntries];
  uint8_t used;
  uint8_t spilled;  // set once an entry has overflowed from this line into the next
  // Metadata of the segment. Line 0 holds its entry count here. Line 1 holds its depth, and the
  // log2 of its line count.
  uint16_t extra;
  uint32_t leaves[kLineEntries];
};
static_assert(sizeof(IndexLine) == 64 && offsetof(IndexLine, tags) == 0);

// A segment is an array of at least two lines. The `extra` fields of the first two hold its
// metadata.
struct MemberIndex::Segment {
  IndexLine lines[2];

  uint32_t entries() const { return lines[0].extra; }
  void add_entries(int n) { lines[0].extra = static_cast<uint16_t>(lines[0].extra + n); }
  uint32_t depth() const { return lines[1].extra & 255; }
  uint32_t lines_log2() const { return lines[1].extra >> 8; }
  uint32_t line_count() const { return 1u << lines_log2(); }
  // Returns the entry count at which the segment must grow, which is 7/8 of its slots.
  uint32_t entries_max() const { return line_count() * kLineEntries * 7 / 8; }
  uint32_t home(uint64_t hash) const {
    return static_cast<uint32_t>((hash << depth()) >> (64 - lines_log2()));
  }
};

inline bool MemberIndex::has_room(uint64_t hash) const {
  const Segment* segment = segment_of(hash);
  return segment->entries() < segment->entries_max();
}

template <typename Match>
bool MemberIndex::find(uint64_t hash, Match match) const {
  if (directory_ == nullptr) return false;
  Segment* const segment = segment_of(hash);
  const uint32_t mask = segment->line_count() - 1;
  uint32_t at = segment->home(hash);
  for (uint32_t looked = 0; looked <= mask; looked++, at = (at + 1) & mask) {
    const IndexLine& line = lines_of(segment)[at];
    uint32_t equal = simd::matches(&line, tag_of(hash)) & ((1u << line.used) - 1);
    for (; equal != 0; equal &= equal - 1) {
      if (match(line.leaves[__builtin_ctz(equal)])) return true;
    }
    if (!line.spilled) return false;
  }
  return false;
}

}  // namespace cobnut::zset
