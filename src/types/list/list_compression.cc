// Which nodes of a list are compressed. The rules Z7 to Z11 stand in compressible.h.
//
// As in Redis, a function here may walk over as many nodes as the plain depth has.
#include <algorithm>

#include "types/list/list.h"

namespace cobnut {

// -- one node. These functions return its new address.

// REQUIRES: it is an inner node.
ListNode* List::compress(ListNode* node, Effort effort) {
  DEBUG_ASSERT(inner(node));
  const Bytes pack = node->view().pack();
  const std::span<char> block = allocate_compressed(pack, ListNode::kCompressedAt, effort);
  if (block.empty()) {
    node->form = ListNode::Form::kPassedOver;
    return node;
  }
  pack.copy(block.data() + sizeof(ListNode), listpack::kHeaderBytes);  // Z10
  return move_node(node, block, ListNode::Form::kCompressed);
}

ListNode* List::expand(ListNode* node) {
  if (!node->is_compressed()) return node;
  const size_t bytes = sizeof(ListNode) + node->pack_bytes();
  char* const block = allocate(bytes);
  node->compressed().decompress(block + sizeof(ListNode));
  return move_node(node, {block, bytes}, ListNode::Form::kExpanded);
}

// `block` has the content already, and lacks only the header.
ListNode* List::move_node(ListNode* old, std::span<char> block, ListNode::Form form) {
  before_change(old);  // Z11
  auto* const node = new (block.data()) ListNode(*old);
  node->block_bytes = static_cast<uint32_t>(block.size());
  node->begin = 0;
  node->form = form;
  relink(old, node);
  free_node(old);
  return node;
}

// Compresses a node that is new or was edited, unless it is near an end. One that was compressed
// before is tried even if compression is off by now (Z9).
ListNode* List::close(ListNode* node) {
  if (!uses_compression()) return node;
  const bool was_compressed = node->form == ListNode::Form::kExpanded;
  if (!was_compressed && (node->form != ListNode::Form::kUntried || plain_depth() == 0))
    return node;
  if (is_near_end(node)) return node;
  return compress(node, was_compressed ? Effort::kAlways : Effort::kUnlessBackingOff);
}

bool List::is_near_end(ListNode* node) const {
  if (nodes_ <= 2 * plain_depth()) return true;
  ListNode *before = node, *after = node;
  for (size_t i = 0; i < std::max<size_t>(plain_depth(), 1); i++) {
    before = previous(before);
    after = next(after);
    if (before == nullptr || after == nullptr) return true;
  }
  return false;
}

// -- the ends

// Compresses the nodes that new ones have pushed out of the plain depth. A node that a pop has
// expanded waits one node longer. Otherwise a stack that goes up and down at the border of two
// nodes would compress with each push, and expand with each pop.
void List::compress_behind(ListEnd end) {
  constexpr size_t kNodesLookedAt = 3;  // an insert adds up to two, and one may have waited
  const size_t depth = plain_depth();
  if (depth == 0 || nodes_ <= 2 * depth) return;
  ListNode* node = end_node(end);
  for (size_t i = 0; i < std::min(depth + kNodesLookedAt, nodes_ - depth); i++) {
    if (i >= depth && node->form == ListNode::Form::kUntried)
      node = compress(node, Effort::kUnlessBackingOff);
    if (i > depth && node->form == ListNode::Form::kExpanded)
      node = compress(node, Effort::kAlways);
    node = inward(node, end);
  }
}

// Expands the nodes that a removal has brought into the plain depth. Apart from the end node, it
// does so only while fewer than `plain_nodes_max` are plain (Z9).
void List::expand_at(ListEnd end, size_t plain_nodes_max) {
  if (compressed_blocks() == 0) return;
  ListNode* node = expand(end_node(end));
  for (size_t i = 1; i < plain_depth() && plain_nodes() < plain_nodes_max; i++) {
    node = inward(node, end);
    if (node == nullptr) return;
    node = expand(node);
  }
}

// -- edits in the middle

// Returns a node before `node` that an edit there does not touch, or nullptr if there is none.
ListNode* List::anchor_before(ListNode* node) const {
  ListNode* const neighbour = previous(node);
  return neighbour != nullptr ? previous(neighbour) : nullptr;
}

void List::close_edit(ListNode* anchor) {
  constexpr size_t kNodesTouchedMax = 5;  // two neighbours, two halves, and one between these
  ListNode* node = anchor != nullptr ? next(anchor) : head_;
  for (size_t i = 0; i < kNodesTouchedMax && node != nullptr; i++) node = next(close(node));
  compress_behind(ListEnd::kFront);
  compress_behind(ListEnd::kBack);
}

// -- the walk

List::Repacked List::repack_next(bool may_grow) {
  ListNode* node = next_to_repack_;
  if (node == nullptr) return Repacked::kAll;
  if (plain_depth() != 0 && !is_near_end(node)) {
    if (!node->is_compressed()) node = compress(node, Effort::kAlways);
  } else {
    if (node->is_compressed() && !may_grow) return Repacked::kNeedsRoom;
    node = expand(node);
    node->form = ListNode::Form::kUntried;
  }
  next_to_repack_ = next(node);
  return Repacked::kOne;
}

}  // namespace cobnut
