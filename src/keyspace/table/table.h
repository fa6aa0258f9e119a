// The hash table of one database in one shard. It holds only the handles of the entries, and the
// entries themselves are in the shard's EntryStore. segment.h draws the lines and segments, and
// compares the design with Dash.
//
//   root, by hash slot
//   +--------+
//   | slot 0 |--+
//   | slot 1 |--+--> segment      neighbouring hash slots with few keys share a segment
//   | slot 2 |-----> segment
//   | slot 3 |-----> directory, by the top bits of the hash
//   +--------+       +----+
//                    | 00 |--+
//                    | 01 |--+--> segment      a hash slot that has too many keys for one
//                    | 10 |-----> segment      segment gets a directory of its own
//                    | 11 |-----> segment
//                    +----+
//
// The root has a single element until the table's first segment splits.
//
// This is extendible hashing with a directory of two levels. A single directory would need 2^28
// elements for 10M keys with one hash tag. Segments are ordered by the positions of their keys
// (hash slot, then hash), and the lines of a segment by hash. Lookups, SCAN, ranges of slots and
// expiry all use this order.
//
// The table grows by one segment at a time, and is never rehashed as a whole. A segment grows from
// 64 lines to 93, and then splits into two of 64, which takes at most 20 us for 900 keys.
// Background work shrinks the table by the same steps in reverse.
//
//   table.cc    the root, lookups and changes      scan.cc     cursors
//   rebuild.cc  growth                             shrink.cc   merging and freeing
//   expiry.cc   which segments have deadlines
//
// Owner: the thread that holds the shard. Readers that share it use only peek() and the prefetches.
// Cost: 7.3 to 9.1 bytes a key, and 4 KB a table. A table with more than one segment also takes 12
// bytes for each hash slot of the shard.
#pragma once

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "base/inline_array.h"
#include "keyspace/eviction/eviction.h"
#include "keyspace/expiry/field_ttl_counts.h"
#include "keyspace/expiry/wheel.h"
#include "keyspace/maps/shard_maps.h"
#include "keyspace/table/probe.h"
#include "keyspace/table/segment_store.h"
#include "keyspace/values/entry_store.h"
#include "metrics/counters.h"

namespace cobnut {

// References to the state that all tables of a shard share.
struct TableParts {
  EntryStore& entries;
  LastFound& last;
  SegmentStore& segments;
  Wheel& wheel;
  const Eviction& eviction;
  const ShardMaps& maps;
  size_t& table_bytes;  // sum of metadata_bytes() of the shard's tables, which update it
  Counter& returned;    // refers to KeyspaceStats::returned
  FieldTtlCounts& field_ttls;
  uint32_t first_slot;  // the shard's first hash slot, a multiple of slot_count
  uint32_t slot_count;  // number of hash slots in the shard, a power of two
};

// An item of the expiry wheel stores its table's id in the low bits of a position, which the table
// does not use.
constexpr uint32_t kTablesMax = 4096;  // in one shard
static_assert(kTablesMax <= 1u << kUnplacedBits);

class alignas(64) Table final : public SegmentOwner {
 public:
  // REQUIRES: no other table that is in use in this shard has this `id`.
  Table(const TableParts& parts, uint32_t id, int db);
  ~Table();
  Table(const Table&) = delete;
  Table& operator=(const Table&) = delete;

  uint32_t id() const { return id_; }
  int db() const { return db_; }  // the database that it serves, or -1 after detach()
  void mount(int db) { db_ = db; }
  void detach() {
    db_ = -1;
    walking_ = false;
    forget_last();
  }

  // -- lookups
  // Looks a key up, caches the result for the next call, and calls charge().
  Found find(const Key& key) const;
  // Looks a key up without writing anything, so readers may call it.
  Found peek(const Key& key) const;
  // Visits the keys that have this position, which are nearly always one or none. Like peek(), it
  // writes nothing.
  void visit_position(Position position, const std::function<void(Found)>& visit) const;
  // Finds a key for which (position & mask) == bits, and returns it with its full position. It may
  // miss the key if the mask leaves out bits that choose the key's segment, line or tag.
  std::pair<Found, Position> find_by_bits(Position bits, Position mask) const;
  // Finds a key by the bits of its position in kPlacingMask, and seldom reads an entry for that.
  // Several keys may share these bits. It then finds one that `is_wanted`, or an empty Spot.
  // REQUIRES: the table has such a key.
  std::pair<Segment*, Spot> place_of(Position bits,
                                     const std::function<bool(const Entry&)>& is_wanted) const;
  Found found_at(Spot spot) const;
  Handle handle_of(const Found& found) const;
  [[gnu::always_inline]] void prefetch_root(Position position) const;
  [[gnu::always_inline]] TableProbe probe(Position position) const;
  // Prefetches what is needed next if a key is in neither its home line nor the next one: the stash
  // lines, and the counters that insert() updates.
  [[gnu::always_inline]] void prefetch_after_miss(Position position, const Line& home) const;
  void prefetch_counts() const { prefetch_for_writing(&keys_); }

  // -- changes
  // Adds a key, and arms the expiry timer if its entry can expire. Returns false, and changes
  // nothing, if memory runs out or the segment is full of keys that no split can separate.
  // REQUIRES: the key is not in the table.
  bool insert(Position position, Handle handle, Found* found);
  // Points the key's slot at `handle`, after its entry has moved. The caller frees the old block.
  void replace(Found* found, Handle handle);
  // Call arm() before an entry gets a deadline, and note_expiry() afterwards. arm() sets the expiry
  // timer, and returns false if memory runs out. `had_expiry` says whether the key itself had a TTL
  // before the change.
  bool arm(Position position, int64_t deadline_ms);
  void note_expiry(Position position, const Found& found, bool had_expiry);
  // Records whether some member of the key's collection may have a deadline. Call arm() first.
  void set_members_expire(const Found& found, bool do_expire);
  // Keeps FieldTtlCounts::hashes when `entry` takes the place of `before`.
  void note_field_ttls(const Entry& before, const Entry& entry) {
    if (before.has_expiring_fields() != entry.has_expiring_fields()) [[unlikely]]
      count_expiring_hash(entry.has_expiring_fields() ? 1 : -1);
  }
  // Removes the key from the table without moving any other key. The caller frees the entry.
  void erase(Position position, const Found& found);

  // -- counts
  size_t keys() const { return keys_; }
  size_t expiring_keys() const { return expiring_keys_; }
  // keys_in_slot() and keys_by_slot() hash all keys of a small table, because such a table keeps no
  // count for each hash slot.
  uint32_t keys_in_slot(uint32_t slot) const;
  std::vector<uint32_t> keys_by_slot() const;  // index 0 is the shard's first hash slot
  // Returns the size of the Table, its root and its directories. The timer ticks of the segments
  // are counted by the pool.
  size_t metadata_bytes() const;
  size_t segment_bytes() const { return segment_bytes_; }
  // Returns the memory that this table's entries use. It is not counted entry by entry. Instead,
  // each change of EntryStore::used_bytes() is charged to the table of the most recent lookup. So a
  // change in place is charged to the wrong table unless a lookup in this table precedes it.
  size_t entry_bytes() const;
  // Charges all further changes of the entries' memory to this table (entry_bytes()).
  void charge() const {
    if (parts_.last.table != this) [[unlikely]]
      charge_anew();
  }

  // The keys and bytes that each map has in this table, so that a flush can subtract them from the
  // map's totals. It is nullptr until the table gets a key of some map.
  std::unique_ptr<MapWeights> map_weights;
  // Records that the map now has a key at `position`.
  void note_map(Position position, MapNumber map) {
    leaf(position).segment()->lacks_maps &= ~map_bit(map);
  }

  // -- expiry
  // fire() handles an item of the expiry wheel. It searches the item's cell (cells.h), and calls
  // `on_expired` for each key that has expired or has expired members. `on_expired` removes what
  // has expired, and returns true if the entry still exists.
  using OnExpired = std::function<bool(Position position, const Found& found)>;
  void fire(Position cell_start, WheelTick tick, int64_t now_ms, const OnExpired& on_expired);
  // Returns false if the wheel's item for this cell and tick is stale.
  bool is_armed_for(Position cell_start, WheelTick tick) const;

  // -- walks
  using Visit = std::function<void(const Entry& entry)>;
  // Implements KeyReader::scan(). Stops after about `count` keys or 10 * count lines.
  uint64_t scan(uint64_t cursor, size_t count, const Visit& visit) const;
  // Visits the keys from a position to the end of its segment, at most 920 keys. Returns the
  // position at which to continue, or 0 at the end of the shard. Positions only rise, so repeated
  // calls visit no key twice, however the table changes between them. `visit` may change an entry's
  // content and call arm(), but must neither add nor remove a key.
  Position visit_segment(Position from, const std::function<void(Found)>& visit) const;
  // Returns a random entry, each with the same probability. REQUIRES: keys() > 0.
  const Entry* random_entry(uint64_t random) const;

  // -- background work
  // Each call does one step, which takes up to about 40 us, and returns false if no work is left.
  bool shrink_step();
  bool clear_step();  // frees the keys of a detached table

  void segment_moved(Segment* segment) override;

 private:
  friend class Rebuild;

  // The greatest depth of a segment is 64 - kUnplacedBits - log2(kCells). A deeper segment would
  // have no bits left to number its cells.
  static constexpr uint32_t kDepthMax = 39;

  SegmentRef leaf(Position position) const;
  // Returns the first position after the segment's range, or 0 if that range ends the last hash
  // slot.
  Position leaf_end(Position position, uint32_t depth) const;
  bool in_shard(Position position) const;
  uint32_t top_depth() const;  // depth of a segment that covers the whole shard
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

  void count_expiring_hash(int64_t change);
  WheelTick tick_of(int64_t deadline_ms) const;
  uint32_t* armed_ticks(const Segment* segment) const;
  bool reserve_armed(Segment* segment);
  void drop_timed_key(Segment* segment);

  // A lookup reads only the first cache line of this object, which ends with parts_.last.
  int db_;
  uint32_t root_mask_ = 0;           // 0 while the root has a single element, then slot_count - 1
  InlineArray<SegmentRef, 1> root_;  // indexed by root_index()
  TableParts parts_;

  size_t keys_ = 0;
  size_t expiring_keys_ = 0;
  // Key counts, indexed by root_index(). Up to 8 are stored inline, because so small a heap block
  // would share its cache line with other shards.
  InlineArray<uint32_t, 8> slot_keys_;
  size_t directory_bytes_ = 0;
  size_t segment_bytes_ = 0;
  mutable int64_t entry_bytes_ = 0;  // entry_bytes() as of the last settle()
  Position walk_ = 0;                // where shrink_step() or clear_step() continues
  const uint32_t id_;
  bool walking_ = false;
  size_t erased_ = 0;  // keys erased since the last pass of shrink_step() began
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
