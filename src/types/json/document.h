// The value of a key with a JSON document. Up to kPackedBytesMax it is a blob of packed bytes. A
// larger container is a Document, which owns the branches of its large values. Every container
// around a branch is a branch too, so packed containers hold no pointer and may be copied as bytes.
//
// Owner: the thread that holds the shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "keyspace/keyspace.h"
#include "keyspace/values/collection.h"
#include "types/json/node.h"

namespace cobnut::json {

Node root_of(const Entry& entry);
// For Keyspace::put(). A long string stays a blob, which the tier can take, unless it `will_grow`.
// REQUIRES: `packed` is one value without branches.
Value value_of(Bytes packed, CollectionHeap& heap, bool will_grow = false);

class Document final : public Collection {
 public:
  Document(CollectionHeap& heap, Node value);  // REQUIRES: it has no branches

  Node root() const { return Node(root_); }

  size_t elements() const override { return root().whole_size() / kLeafBytes; }
  bool free_some(size_t leaves) override;
  Collection* copy(CollectionHeap& to) const override;

  // -- for Change, which gives some leaves of a branch new children, in ascending order
  class Rewrite {
   public:
    Rewrite(Document& document, Branch& branch) : document_(document), branch_(branch) {}
    // The new leaves take over the branches that `children` point to.
    void set_leaf(uint32_t number, Bytes children, bool has_new_children);
    void finish();

   private:
    Document& document_;
    Branch& branch_;
    size_t first_ = 0, end_ = 0;  // of the leaves that `leaves_` replace
    std::vector<BranchLeaf> leaves_;
    bool moves_indexes_ = false;
  };
  void extend(Branch& string, Bytes suffix);
  void free_branches(Node value);  // of a value that leaves the document

 private:
  // A leaf ends at these sizes, unless little would be left for the next one.
  static constexpr size_t kLeafBytes = 2048;
  static constexpr uint32_t kLeafElements = 256, kLeafMembers = 32;

  char* put_branch(char* to, Node value);
  void cut_leaves(Branch& branch, Bytes children, std::vector<BranchLeaf>& to);
  BranchLeaf make_leaf(Branch& branch, Bytes children);
  void free_leaf(Branch& branch, const BranchLeaf& leaf);
  void splice_leaves(Branch& branch, size_t first, size_t end, std::span<const BranchLeaf> leaves);
  void index_members(Branch& branch, size_t first);
  void clear_slots(Branch& branch);
  void unlink(Branch& branch);

  char root_[kHeadBytesMax];
  Branch* branches_ = nullptr;
};

}  // namespace cobnut::json
