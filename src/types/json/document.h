// The value of a JSON key. Up to kPackedBytesMax it is a blob of packed bytes. A larger container
// is a Document, which owns the branches (branch.h) of its large values. Every container around a
// branch is a branch too, so packed containers hold no pointers and may be copied as bytes.
//
// Owner: the thread that holds the shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "keyspace/keyspace.h"
#include "keyspace/values/block_collection.h"
#include "types/json/node.h"

namespace cobnut::json {

Node root_of(const Entry& entry);
// Converts packed bytes to a value for Keyspace::put(). Unless `will_grow` is set, a long string
// stays a blob, which can be moved to the SSD tier.
// REQUIRES: `packed` is one value without branches.
Value value_of(Bytes packed, CollectionHeap& heap, bool will_grow = false);

class Document final : public BlockCollection {
 public:
  // Observers get each leaf as a block, and a long string as blocks of this size (Y2).
  static constexpr size_t kStringBlockBytes = 32 << 10;

  Document(CollectionHeap& heap, Node value);  // REQUIRES: `value` has no branches

  Node root() const { return Node(root_); }

  size_t elements() const override { return root().whole_size() / kLeafBytes; }
  bool free_some(size_t leaves) override;
  Collection* copy(CollectionHeap& to) const override;

  // Replaces the children of some leaves of a branch. Change calls set_leaf() in ascending order of
  // leaves, and then finish().
  class Rewrite {
   public:
    Rewrite(Document& document, Branch& branch) : document_(document), branch_(branch) {}
    // The new leaves take over the branches that `children` point to.
    void set_leaf(uint32_t number, Bytes children, bool has_new_children);
    void finish();

   private:
    Document& document_;
    Branch& branch_;
    size_t first_ = 0, end_ = 0;  // range of the old leaves that `leaves_` replaces
    std::vector<BranchLeaf> leaves_;
    bool moves_indexes_ = false;
  };
  void extend(Branch& string, Bytes suffix);
  void free_branches(Node value);  // frees the branches of a value that is being removed

 private:
  // A leaf is cut at these sizes, unless too little would remain for the next leaf.
  static constexpr size_t kLeafBytes = 2048;
  static constexpr uint32_t kLeafElements = 256, kLeafMembers = 32;

  char* put_branch(char* to, Node value);
  void cut_leaves(Branch& branch, Bytes children, std::vector<BranchLeaf>& to);
  BranchLeaf make_leaf(Branch& branch, Bytes children);
  void before_leaf_changes(const BranchLeaf& leaf) const;
  void free_leaf(Branch& branch, const BranchLeaf& leaf);
  void splice_leaves(Branch& branch, size_t first, size_t end, std::span<const BranchLeaf> leaves);
  void index_members(Branch& branch, size_t first);
  void clear_slots(Branch& branch);
  void unlink(Branch& branch);

  char root_[kHeadBytesMax];
  Branch* branches_ = nullptr;
};

}  // namespace cobnut::json
