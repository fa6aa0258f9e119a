// Holds the middle nodes of a large list in order, and finds a node by an element's index. It is a
// treap, a binary search tree that random priorities keep balanced (Seidel and Aragon 1996). The
// tree is intrusive: its links are in the 48-byte header before each listpack. Every operation
// takes expected O(log nodes) time. Owner: the thread that holds the shard.
#pragma once

#include <cstddef>
#include <cstdint>

#include "compression/block_cache.h"
#include "types/listpack/listpack.h"

namespace cobnut {

// The header of a list node. Room for a listpack follows in the same allocation. The listpack
// starts at offset `begin`, so elements can be added and removed at both ends without moving the
// others. A compressed node has only the header of its listpack there, and then the compressed form
// of the whole listpack.
struct ListNode {
  enum class Form : uint8_t {
    kUntried,     // plain, and new or edited since compression was last considered
    kPassedOver,  // plain, because it did not shrink or was skipped
    kExpanded,    // plain, but it was compressed before
    kCompressed,
  };
  static constexpr size_t kCompressedAt = 48 + listpack::kHeaderBytes;  // offset in the allocation

  ListNode* parent;
  ListNode* left;
  ListNode* right;
  uint64_t elements_below;  // number of elements in this node and all its descendants
  uint32_t priority;        // treap priority, never less than a child's
  uint32_t block_bytes;     // size of the allocation, including this header
  uint32_t begin;           // offset of the listpack in room()
  Form form;

  char* room() { return reinterpret_cast<char*>(this + 1); }
  size_t capacity() const { return block_bytes - sizeof(ListNode); }
  char* pack() { return room() + begin; }
  size_t pack_bytes() const { return stored_pack().bytes(); }
  size_t elements() const { return stored_pack().stored_count(); }
  bool is_compressed() const { return form == Form::kCompressed; }

  listpack::View view() const {
    DEBUG_ASSERT(!is_compressed());
    return stored_pack();
  }
  // Returns the listpack in either form. `lease` keeps the copy of a compressed one alive (Z8).
  listpack::View read(compression::BlockLease& lease) const {
    if (is_compressed()) [[unlikely]]
      return listpack::View(lease.open(compressed()));
    return stored_pack();
  }
  compression::CompressedBlock compressed() const {
    DEBUG_ASSERT(is_compressed());
    return compression::CompressedBlock(reinterpret_cast<const char*>(this) + kCompressedAt);
  }

 private:
  listpack::View stored_pack() const {
    return listpack::View(reinterpret_cast<const char*>(this + 1) + begin);
  }
};
static_assert(sizeof(ListNode) + listpack::kHeaderBytes == ListNode::kCompressedAt);

class NodeTree {
 public:
  bool empty() const { return root_ == nullptr; }
  ListNode* first() const;  // returns nullptr if the tree is empty
  ListNode* last() const;
  static ListNode* next(ListNode* node);
  static ListNode* previous(ListNode* node);
  // Returns the node that holds element number `*index`, and sets `*index` to the element's
  // position within that node. REQUIRES: the index is in range.
  ListNode* find(uint64_t* index) const;

  // Inserts `node` after `location`, or at the front if `location` is nullptr.
  void insert_after(ListNode* node, ListNode* location);
  void remove(ListNode* node);
  // Adds `delta` to the element counts of `node` and its ancestors.
  static void add_elements(ListNode* node, int64_t delta);
  // Updates the links to a node that was reallocated from `from` to `node`. It never reads `*from`.
  void moved(const ListNode* from, ListNode* node);
  // Unlinks and returns the first node, or nullptr if the tree is empty. Use it only to destroy the
  // whole tree, which takes amortized O(1) per node.
  ListNode* take_first();

 private:
  ListNode*& link_to(const ListNode* node, ListNode* parent);
  void rotate_up(ListNode* node);

  ListNode* root_ = nullptr;
};

}  // namespace cobnut
