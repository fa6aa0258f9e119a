// The keys of one database in one shard. The table holds the handles of their entries, which are in
// the shard's EntryStore.
//
//   root       has a place for each slot of the shard, which leads to a segment; or one for all,
//              as long as one segment is enough
//   segment    lines with the keys of some neighbouring slots (segment.h)
//   directory  leads to the segments of one slot, if that has more keys than a segment takes
//
// Keys stand in the order of their positions, from the root down to the lines. Lookups, SCAN,
// ranges of slots and expiry all use this order. A plain extendible hash table would need a
// directory of 2^28 places for 10M keys with one hash tag.
//
// The table grows by one segment at a time: from 64 lines to 93, then to two of 64, which takes at
// most 20 us for 900 keys. It shrinks the same way in background slices.
//
//   table.cc    the root, lookups and changes      scan.cc     cursors
//   rebuild.cc  growth                             shrink.cc   merging and freeing
//   expiry.cc   which segments have deadlines
//
// Owner: the thread that holds the shard. Readers that share it use only peek() and the prefetches.
// Cost: 7.3 to 9.1 bytes a key; 4 KB, and with more than one segment 12 bytes for each slot of the
// shard.
#pragma once

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "base/inline_array.h"
#include "keyspace/eviction/eviction.h"
#include "keyspace/expiry/wheel.h"
#include "keyspace/maps/shard_maps.h"
#include "keyspace/table/probe.h"
#include "keyspace/table/segment_store.h"
#include "keyspace/values/entry_store.h"
#include "metrics/counters.h"

namespace cobnut {

// What the tables of a shard have in common.
struct TableParts {
  EntryStore& entries;
  LastFound& last;
  SegmentStore& segments;
  Wheel& wheel;
  const Eviction& eviction;
  const ShardMaps& maps;
  size_t& table_bytes;  // sum of metadata_bytes() of the shard's tables, kept by them
  Counter& returned;    // KeyspaceStats::returned
  uint32_t first_slot;  // of the shard; a multiple of slot_count
  uint32_t slot_count;  // a power of two
};

// An item of the wheel names its table in the bits of a position that place nothing.
constexpr uint32_t kTablesMax = 1u << kUnplacedBits;

class alignas(64) Table final : public SegmentOwner {
 public:
  // `id` is unique among the living tables of the shard.
  Table(const TableParts& parts, uint32_t id, int db);
  ~Table();
  Table(const Table&) = delete;
  Table& operator=(const Table&) = delete;

  uint32_t id() const { return id_; }
  int db() const { return db_; }  // where it is mounted, -1 when detached
  void mount(int db) { db_ = db; }
  void detach() {
    db_ = -1;
    walking_ = false;
    forget_last();
  }

  // -- lookups
  Found find(const Key& key) const;  // it keeps its result for the next call, and charge()s
  Found peek(const Key& key) const;  // it writes nothing
  // Visits the keys with this position: nearly always one or none. It writes nothing either.
  void visit_position(Position position, const std::function<void(Found)>& visit) const;
  // A key whose position has these bits under the mask, and its whole position. It may miss the key
  // if the mask lacks bits that place it.
  std::pair<Found, Position> find_by_bits(Position bits, Position mask) const;
  Found found_at(Spot spot) const;
  Handle handle_of(const Found& found) const;
  [[gnu::always_inline]] void prefetch_root(Position position) const;
  [[gnu::always_inline]] TableProbe probe(Position position) const;
  // For a key that is not in its two lines: the stash, and what insert() counts in.
  [[gnu::always_inline]] void prefetch_after_miss(Position position, const Line& home) const;
  void prefetch_counts() const { prefetch_for_writing(&keys_); }

  // -- changes. An entry with an expiry is armed on the way in.
  // REQUIRES: the key is not there. False: there is no memory, or the segment is full of keys that
  // cannot be separated. Nothing changed then.
  bool insert(Position position, Handle handle, Found* found);
  // The entry is in another block now. The caller frees the old one.
  void replace(Found* found, Handle handle);
  // Call arm() before the entry gets a deadline (false: no memory), and note_expiry() afterwards.
  // `had_expiry`: whether the key itself had one before.
  bool arm(Position position, int64_t deadline_ms);
  void note_expiry(const Found& found, bool had_expiry);
  // Takes the key out, and moves no other key. The caller frees the entry.
  void erase(Position position, const Found& found);

  // -- counts
  size_t keys() const { return keys_; }
  size_t expiring_keys() const { return expiring_keys_; }
  // A small table has no counts by slot, so these two hash all its keys.
  uint32_t keys_in_slot(uint32_t slot) const;
  std::vector<uint32_t> keys_by_slot() const;  // from the shard's first slot on
  // The root and the directories. The pool counts the armed ticks.
  size_t metadata_bytes() const;
  size_t segment_bytes() const { return segment_bytes_; }
  // What the entries take. It is not counted entry by entry. Instead, each change of the store's
  // account belongs to the table that was looked into last. So a change in place counts for another
  // table if no lookup in this one came before it.
  size_t entry_bytes() const;
  void charge() const {  // from now on changes belong to this table
    if (parts_.last.table != this) [[unlikely]]
      charge_anew();
  }

  // What each map has in this table, so that a flush can subtract it. nullptr: no map had a key.
  std::unique_ptr<MapWeights> map_weights;
  void note_map(Position position, MapNumber map) {  // it has a key there now
    leaf(position).segment()->lacks_maps &= ~map_bit(map);
  }

  // -- expiry. fire() looks through the cell that an item of the wheel names, and calls
  // `on_expired` for each key that has expired or has members that have. `on_expired` removes them,
  // and returns true if the entry is still there.
  using OnExpired = std::function<bool(Position position, const Found& found)>;
  void fire(Position cell_start, WheelTick tick, int64_t now_ms, const OnExpired& on_expired);

  // -- walks
  using Visit = std::function<void(const Entry& entry)>;
  // See key_reader.h. Visits about `count` keys or 10 * count lines.
  uint64_t scan(uint64_t cursor, size_t count, const Visit& visit) const;
  // Visits the keys from a position to the end of its segment, which are at most 920. Returns the
  // position after them; 0: the shard ends there. Positions only rise, so a walk by this function
  // meets no key twice, however the table changes between the calls. `visit` may change what an
  // entry holds and arm it, but must neither add nor remove a key.
  Position visit_segment(Position from, const std::function<void(Found)>& visit) const;
  // Uniform over all keys. REQUIRES: keys() > 0.
  const Entry* random_entry(uint64_t random) const;

  // -- background. One step of a few microseconds to 40; false: nothing (more) to do.
  bool shrink_step();
  bool clear_step();  // frees the keys of a detached table

  void segment_moved(Segment* segment) override;

 private:
  friend class Rebuild;

  // 64 - kUnplacedBits - log2(kCells): deeper segments would have no bits left for cells.
  static constexpr uint32_t kDepthMax = 46;

  SegmentRef leaf(Position position) const;
  Position leaf_end(Position position, uint32_t depth) const;  // 0: after the last slot of all
  bool in_shard(Position position) const;
  uint32_t top_depth() const;  // of a segment for the whole shard
  SegmentClass smallest_class(uint32_t depth) const;
  uint32_t root_index(Position position) const { return slot_of(position) & root_mask_; }
  void widen_root();
  void publish(Position base, uint32_t depth, SegmentRef ref);
  bool reserve_directory(Position base, uint32_t depth);
  void drop_directory(uint32_t slot_index);
  void add_directory_bytes(size_t bytes);
  bool grow(SegmentRef full, Position position, Handle handle, uint8_t eviction);
  uint8_t first_age(SegmentRef ref, Position position) const;
  void charge_anew() const;
  void settle() const;
  Found look_up(const Key& key) const;
  void forget_last() { parts_.last.found = {}; }
  Found search(Line* line, uint32_t slots, Bytes key) const;
  Found search_stash(const Key& key, uint32_t hints) const;
  Found locate(Position position, Handle handle) const;
  bool merge_buddies(Position base, SegmentRef left);
  bool shrink_segment(Position base, SegmentRef ref);
  void release_segment(Segment* segment);

  WheelTick tick_of(int64_t deadline_ms) const;
  uint32_t* armed_ticks(const Segment* segment) const;
  bool reserve_armed(Segment* segment);

  // A lookup reads only the first cache line, which ends with parts_.last.
  int db_;
  uint32_t root_mask_ = 0;           // 0: one place for all slots, else slot_count - 1
  InlineArray<SegmentRef, 1> root_;  // by root_index()
  TableParts parts_;

  size_t keys_ = 0;
  size_t expiring_keys_ = 0;
  // By root_index(). A smaller block of the heap would share its cache line with other shards.
  InlineArray<uint32_t, 8> slot_keys_;
  size_t directory_bytes_ = 0;
  size_t segment_bytes_ = 0;
  mutable int64_t entry_bytes_ = 0;  // as of the last settle()
  Position walk_ = 0;                // where shrink_step() or clear_step() goes on
  const uint32_t id_;
  bool walking_ = false;
  size_t erased_ = 0;  // keys since the last shrink walk
};

[[gnu::always_inline]] inline SegmentRef Table::leaf(Position position) const {
  const SegmentRef ref = root_[root_index(position)];
  if (!ref.is_directory()) [[likely]]
    return ref;
  return ref.directory()[(position << kSlotBits) >> (64 - ref.depth())];
}

inline void Table::prefetch_root(Position position) const {
  prefetch(&root_[root_index(position)]);
}

inline TableProbe Table::probe(Position position) const {
  const SegmentRef ref = leaf(position);
  if (!ref) [[unlikely]]
    return {};
  return {ref.lines() + home_of(position, ref.depth(), ref.homes()), tag_of(position, ref.depth())};
}

inline void Table::prefetch_after_miss(Position position, const Line& home) const {
  const SegmentRef ref = leaf(position);
  for_bits(home.hints(), [&](uint32_t s) { prefetch(ref.lines() + ref.homes() + s); });
  prefetch(ref.segment());
  prefetch(&slot_keys_[root_index(position)]);
}

}  // namespace cobnut
