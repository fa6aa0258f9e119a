// The encoding of large hashes and sets. It is an extendible hash table whose elements are packed
// in leaves of about 1 KiB (leaf.h) under a directory. An element has a key, a value if the table
// has values, and an optional deadline (its expiry time).
//
// The directory is a trie over the bits of the keyed hash, highest bit first. A node has up to 64
// slots (6 bits). Each slot points to a leaf or, in a node with all 64 slots, to another node.
// Several slots may share a leaf that has a shorter prefix. A lookup reads one node per 6 bits,
// which is three nodes for 1M elements. It then searches the leaf's tags, and compares one record.
//
// A full leaf is split by the next bit of the hash. For that, its node may double or get a child
// node. So an insert never moves more than one leaf and one node of 512 bytes, however large the
// table is. Each leaf splits at its own size, from 768 to 1536 bytes, derived from its prefix. That
// keeps the leaves from growing in step, so the mix of block sizes stays constant and freed blocks
// are reused. Between splits a block grows by jemalloc's size classes, so it is nearly full. It
// takes about 10 % more than the elements and their slots of 3 or 4 bytes. Removals shrink blocks
// and merge leaves.
//
// An element of more than 256 bytes has a block of its own. Elements whose hashes agree in the
// first 48 bits share a leaf, or at worst a chain of leaves. By chance, one such pair occurs in 16M
// elements.
//
// The table only stores deadlines. find() also returns expired elements, so the caller must check.
// Each leaf and node keeps a lower bound on its deadlines, so reap() skips subtrees in which
// nothing has expired.
//
// Owner: the thread that holds the shard. Any change invalidates all views and MemberLocations.
// Arguments must not point into the table. find, insert, set and erase take O(log n), with one step
// per 6 bits, plus the cache misses for the leaf and the record.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>

#include "base/bytes.h"
#include "keyspace/values/collection.h"
#include "keyspace/values/member_observer.h"
#include "types/member_table/leaf.h"

namespace cobnut {

// Settings for tests. Small leaves split and merge often, and a mask makes hashes collide.
struct MemberTableTuning {
  uint16_t leaf_bytes = 768;  // leaves split at 1 to 2 times this size
  uint64_t hash_mask = UINT64_MAX;
};

// The result of a lookup.
struct MemberLocation {
  uint64_t hash = 0;           // hash of the key; also set on a miss, for insert()
  MemberLeaf* leaf = nullptr;  // nullptr if the key was not found
  uint32_t index = 0;

  explicit operator bool() const { return leaf != nullptr; }
  TableMember operator*() const { return leaf->element(index); }
  int64_t deadline_ms() const { return leaf->deadline_ms(index); }
};

inline MemberView member_view(const TableMember& member) {
  return {.name = member.key, .value = member.value, .deadline_ms = member.deadline_ms};
}

class MemberTable final : public Collection {
 public:
  enum class Values : uint8_t { kNone, kOne };  // kNone for a set, kOne for a hash

  MemberTable(CollectionHeap& heap, Values values, const MemberTableTuning& tuning = {});
  // Makes an empty table with values. Its first leaf is sized for as many of the alternating keys
  // and values in `expected_pairs` as fit one leaf.
  MemberTable(CollectionHeap& heap, std::span<const Bytes> expected_pairs);

  size_t elements() const override { return elements_; }  // includes expired elements
  size_t elements_with_deadline() const { return with_deadline_; }

  class Forecast;  // defined in forecast.h
  // Allocates the leaves for the elements that the forecast has counted.
  // REQUIRES: nothing was ever inserted.
  void prepare(Forecast& forecast);

  MemberLocation find(Bytes key) const;
  void prefetch(std::span<const Bytes> keys) const override;
  // Inserts a new element. `deadline_ms` is a Unix time from 0 to kStoredDeadlineMax, or
  // kNoDeadline.
  // REQUIRES: `absent` is the result of a find(key) that missed. Key and value are each shorter
  // than 2^32 bytes.
  void insert(const MemberLocation& absent, Bytes key, Bytes value = {},
              int64_t deadline_ms = kNoDeadline);
  // Sets the value and the deadline of the element at `location`. That invalidates `location`.
  void set(const MemberLocation& location, Bytes value, int64_t deadline_ms);
  void set_deadline(const MemberLocation& location, int64_t deadline_ms);
  void erase(const MemberLocation& location);

  // A callback for elements. It must not change the table.
  using Visit = std::function<void(const TableMember&)>;
  void for_each(const Visit& visit) const;
  // Visits about `count` elements from `cursor` on, in the order of their hashes. Returns the next
  // cursor, which is below 2^48. Cursor 0 starts and ends a scan. An element that exists during the
  // whole scan is visited exactly once, however the table changes between calls.
  uint64_t scan(uint64_t cursor, size_t count, const Visit& visit) const;
  // Returns the key's position in scan order. A scan has visited the key once its cursor is
  // greater.
  uint64_t cursor_of(Bytes key) const;
  // Returns a nearly uniform random element, by rejection sampling. A random hash selects a leaf.
  // The leaf is accepted with probability count / (3 * expected), where `expected` is the average
  // count for its prefix length. Only a leaf above three times that average is chosen too seldom,
  // which does not happen in practice. REQUIRES: elements() > 0.
  MemberLocation random() const;
  // Returns a random element that has not expired at `now_ms`. Returns an empty location if all
  // elements have expired, and may do so if nearly all have.
  MemberLocation try_random_living(int64_t now_ms) const;
  // Like try_random_living(), but falls back to an O(n) scan, so it fails only if all elements have
  // expired.
  MemberLocation random_living(int64_t now_ms) const;
  // Counts the elements that have not expired. It reads only the leaves that may have expired ones.
  size_t living(int64_t now_ms) const;

  bool free_some(size_t elements) override;
  Collection* copy(CollectionHeap& to) const override;
  int64_t next_expiry_ms() const override;
  // Removes expired elements, which are those whose deadline is before `now_ms`.
  size_t reap(int64_t now_ms, size_t limit, const Reaped& reaped) override;

 private:
  struct Node;
  struct Child;
  struct Path;
  struct Record;
  struct Reaping;

  uint64_t hash_of(Bytes key) const;
  MemberLeaf* leaf_of(uint64_t hash) const;
  Path path_to(uint64_t hash);
  size_t leaf_bytes_max(uint64_t hash, unsigned depth) const;

  MemberLeaf* new_leaf(size_t count, size_t record_bytes, unsigned depth);
  void release_leaf(MemberLeaf* leaf);
  Node* new_node(unsigned base, unsigned bits);
  void release_node(Node* node);
  OutsideMember store_outside(Bytes key, Bytes value);
  void release_outside(const OutsideMember& where);

  void add(uint64_t hash, const Record& record);
  void replace(const MemberLocation& location, const Record& record);
  MemberLeaf* leaf_with_room(uint64_t hash, size_t record_bytes);
  MemberLeaf* resize_leaf(const Path& path, MemberLeaf* leaf, size_t bytes);
  void split(uint64_t hash);
  void make_slots_for_split(Path path);
  void settle(uint64_t hash);
  void tidy_leaves(uint64_t hash);
  bool join_with_buddy(uint64_t hash);
  void halve(const Path& path);
  bool fits_leaf(const Forecast& forecast, uint64_t prefix, unsigned depth) const;
  unsigned leaf_depth(const Forecast& forecast, uint64_t prefix, unsigned depth,
                      unsigned depth_max) const;
  uintptr_t plant(const Forecast& forecast, uint64_t prefix, unsigned depth);
  void count_deadlines(int64_t before_ms, int64_t after_ms);
  void lower_expiry(uint64_t hash, int64_t deadline_ms);

  bool free_child(uintptr_t& link, size_t& budget);
  uintptr_t copy_child(uintptr_t link);
  MemberLeaf* copy_leaf(const MemberLeaf& leaf);
  template <typename LeafVisit>
  static bool any_leaf(uintptr_t link, const LeafVisit& visit, std::optional<int64_t> now_ms = {});
  MemberLocation at_rank(uintptr_t link, size_t rank) const;
  int64_t reap_in(uintptr_t link, uint64_t prefix, Reaping& reaping);
  int64_t reap_leaf(MemberLeaf* leaf, uint64_t prefix, Reaping& reaping);

  uintptr_t root_ = 0;  // the root as a Child link; 0 only after the table was freed
  size_t elements_ = 0;
  size_t with_deadline_ = 0;
  const MemberTableTuning tuning_;
  const bool values_;
};

}  // namespace cobnut
