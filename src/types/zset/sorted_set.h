// The encoding of a large sorted set. It is a B+tree over packed leaves (leaf.h), ordered by
// (score, member). Inner nodes count the elements below each child. A hash index maps members to
// leaves (member_index.h).
//
//   find a member  reads the index, then the leaf with its score and deadline  2 to 3 cache misses
//   find a rank    adds counts up from the leaf, or down from the root         O(log n)
//   make a change  moves at most half a leaf, and updates the moved members' index entries
//
// An inner node keeps the score of each child's first element. If scores are equal, the search
// reads the member from the leaf. Scores compare as doubles (-0 equals 0), and members as bytes.
// With 1M members of 12 bytes, an element takes 34 bytes. Deadlines (expiry times) are stored with
// the members. Each leaf and inner node keeps its earliest deadline, so reap() descends directly to
// expired elements. Owner: the thread that holds the shard.
//
// insert() increments the count in each inner node on the way down. A full leaf gets a larger
// block, and is split at its size limit. The index entries of moved elements are updated. A split
// at either end of the set leaves the old leaf full, since elements often arrive in order. Small
// leaves and inner nodes merge with a neighbour.
#pragma once

#include <cstdint>
#include <functional>
#include <span>

#include "base/bytes.h"
#include "base/hash.h"
#include "keyspace/values/collection.h"
#include "keyspace/values/member_observer.h"
#include "types/zset/leaf.h"
#include "types/zset/member_index.h"

namespace cobnut {

namespace zset {

constexpr uint32_t kInnerChildrenMax = 63;

struct Inner : TreeNode {
  uint16_t count;
  uint8_t level;  // height above the leaves; 1 means that the children are leaves
  double scores[kInnerChildrenMax];
  uint64_t elements[kInnerChildrenMax];
  TreeNode* children[kInnerChildrenMax];
};
static_assert(sizeof(Inner) == 1536);  // exactly one of jemalloc's size classes

}  // namespace zset

class SortedSet final : public Collection, private zset::IndexOwner {
 public:
  // Size limits of the nodes. Tests lower them, so that a few elements make a deep tree.
  struct Limits {
    uint32_t leaf_bytes = 1024;
    uint32_t inner_children = zset::kInnerChildrenMax;
    uint32_t index_lines_log2 = 6;
  };
  // The position of an element. Any change of the set invalidates it.
  struct Location {
    zset::Leaf* leaf = nullptr;
    uint32_t index = 0;

    explicit operator bool() const { return leaf != nullptr; }
    double score() const { return leaf->score(index); }
    Bytes member() const { return zset::member_at(*leaf, index); }
    // Returns the expiry time in Unix ms, or INT64_MAX if the member has no TTL.
    int64_t deadline_ms() const { return zset::deadline_at(*leaf, index); }
    MemberView view() const {
      return {.name = member(), .score = score(), .deadline_ms = deadline_ms()};
    }
  };
  static uint64_t hash_of(Bytes member) { return keyed_hash(member); }

  explicit SortedSet(CollectionHeap& heap) : SortedSet(heap, Limits()) {}
  SortedSet(CollectionHeap& heap, const Limits& limits);

  // -- Reads. Ranks include expired elements that have not been removed yet.
  size_t elements() const override { return count_; }
  Location find(uint64_t hash, Bytes member) const;  // also finds an expired member
  void prefetch(std::span<const Bytes> members) const override;
  size_t rank(Location location) const;
  Location at_rank(size_t rank) const;     // returns an empty Location if the rank is out of range
  Location next(Location location) const;  // returns an empty Location after the last element
  Location previous(Location location) const;  // returns an empty Location before the first element
  // Counts the elements with a lower score. With `include_equal`, it also counts equal scores.
  size_t rank_of_score(double score, bool include_equal) const;
  // Counts the elements with a smaller member. With `include_equal`, it also counts an equal
  // member. The result is meaningful only if all scores are equal.
  size_t rank_of_member(Bytes member, bool include_equal) const;
  // Returns the rank that this element has, or would have if it were inserted.
  size_t rank_of(double score, Bytes member) const;
  // Counts the expired elements among the ranks [begin, end). It visits each leaf in the range, but
  // reads the elements only of leaves that may have expired ones.
  size_t expired_between(size_t begin, size_t end, int64_t now_ms) const;
  using Visit = std::function<void(Location)>;
  // Visits about `count` elements in the order of their hashes. Returns the next cursor, which is
  // below 2^48. Cursor 0 starts and ends a scan. An element that exists during the whole scan is
  // visited at least once.
  uint64_t scan(uint64_t cursor, size_t count, const Visit& visit) const;

  // -- Changes.
  class Filler;  // bulk-loads an empty set; defined in sorted_set_filler.h
  // REQUIRES: the member is not in the set.
  void insert(uint64_t hash, Bytes member, double score, int64_t deadline_ms = INT64_MAX);
  void erase(uint64_t hash, Location location);
  void set_score(uint64_t hash, Location location, double score);
  void set_deadline(uint64_t hash, Location location, int64_t deadline_ms);
  void erase_ranks(size_t first, size_t count);  // REQUIRES: first + count <= elements()

  // -- The Collection interface.
  bool free_some(size_t elements) override;
  Collection* copy(CollectionHeap& to) const override;
  int64_t next_expiry_ms() const override {
    return root_ == nullptr ? INT64_MAX : root_->deadline_min_ms;
  }
  size_t reap(int64_t now_ms, size_t limit, const Reaped& reaped) override;

 private:
  using Leaf = zset::Leaf;
  using Inner = zset::Inner;
  using TreeNode = zset::TreeNode;

  char* allocate_block(size_t bytes) override { return allocate(bytes); }
  void release_block(char* block, size_t bytes) override { release(block, bytes); }
  size_t hashes_in_leaf(uint32_t leaf, uint8_t tag, uint64_t* hashes) const override;
  void prefetch_leaf(uint32_t leaf) const override;

  // -- Allocation of leaves and their ids.
  Leaf* leaf_at(uint32_t id) const { return reinterpret_cast<Leaf*>(leaves_[id]); }
  Leaf* new_leaf(size_t bytes);
  void drop_leaf(Leaf* leaf);
  Leaf* resize_leaf(Leaf* leaf, size_t bytes);
  void release_outside(const Leaf& leaf, uint32_t i);

  // -- Searching and restructuring the tree.
  template <typename Precedes>
  size_t partition(Precedes precedes) const;
  Leaf* leaf_for_insert(double score, Bytes member);
  Leaf* place_element(double score, Bytes member, uint8_t tag, const zset::Stored& stored);
  Leaf* put_in_leaf(Leaf* leaf, uint32_t i, double score, uint8_t tag, const zset::Stored& stored);
  Leaf* make_room(Leaf* leaf, uint32_t* i, double score, size_t bytes);
  Leaf* prepend_leaf(Leaf* first, double score, size_t bytes);
  void prepend(Leaf* leaf);
  void move_entries(Leaf* to, const Leaf& from, uint32_t first, uint32_t end);
  void insert_child(Inner* parent, uint32_t index, TreeNode* child, double score,
                    uint64_t elements);
  void split_inner(Inner* inner, uint32_t index);
  void new_root(TreeNode* old_root, double score, uint64_t elements);
  void remove_child(Inner* parent, uint32_t index);
  void merge_inner(Inner* inner);
  void collapse_root();
  void fix_after_erase(Leaf* leaf, uint32_t erased, bool first_erased);
  bool merge_leaf(Leaf* leaf);
  void erase_some(Leaf* leaf, uint32_t first, uint32_t end, int64_t expired_before_ms);
  void note_deadline(TreeNode* node, int64_t deadline_ms);
  TreeNode* copy_node(const TreeNode* node, uint32_t level, Inner* parent, SortedSet* copied) const;

  const Limits limits_;
  size_t count_ = 0;
  TreeNode* root_ = nullptr;
  uint32_t height_ = 0;      // number of levels of inner nodes
  uint32_t leaf_limit_ = 0;  // one more than the highest leaf id ever used
  uint32_t leaf_capacity_ = 0;
  // Leaf pointers, indexed by id. The slot of a free id holds 2 * (next free id) + 1.
  uint64_t* leaves_ = nullptr;
  uint32_t leaf_unused_ = kNoLeaf;  // head of the list of free leaf ids
  uint32_t leaf_freed_ = 0;         // number of leaf ids that free_some() has processed
  zset::MemberIndex index_;
  static constexpr uint32_t kNoLeaf = UINT32_MAX;
};

}  // namespace cobnut
