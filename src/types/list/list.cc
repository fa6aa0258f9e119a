#include "types/list/list.h"

#include <algorithm>
#include <bit>

#include "types/listpack/edit.h"

namespace cobnut {

using listpack::Element;
using listpack::kEmptyBytes;
using listpack::kHeaderBytes;
using listpack::View;

namespace {

constexpr size_t kBlockBytesMin = 512;      // minimum size of a node that may grow
constexpr uint32_t kElementsMax = 1 << 15;  // per node; fits the count in a listpack's header

void set_pack(ListNode* node, size_t begin, size_t bytes, size_t count) {
  node->begin = static_cast<uint32_t>(begin);
  listpack::internal::write_header(node->pack(), bytes, count);
}

}  // namespace

// The pack of a node as the storage of edits; the node may move to another block.
struct NodeStorage {
  List& list;
  ListNode*& node;

  char* data() const { return node->pack(); }
  bool resize(size_t bytes) {
    if (node->begin + bytes <= node->capacity()) return true;
    if (bytes > node->capacity()) {
      const size_t grown = std::bit_ceil(bytes + sizeof(ListNode));
      list.resize_block(node, bytes <= list.pack_bytes_max()
                                  ? std::min<size_t>(grown, list.limit_.bytes)
                                  : bytes + sizeof(ListNode));
      return true;
    }
    memmove(node->room(), node->pack(), node->view().bytes());
    node->begin = 0;
    return true;
  }
};

List::Limit List::limit_of(int64_t list_max_listpack_size) {
  // Redis's byte limit when the option limits the element count.
  Limit limit{.bytes = 8192, .elements = kElementsMax};
  if (list_max_listpack_size >= 0) {
    limit.elements =
        static_cast<uint32_t>(std::clamp<int64_t>(list_max_listpack_size, 1, kElementsMax));
  } else {
    const int64_t shift = std::clamp<int64_t>(-list_max_listpack_size, 1, 5) - 1;
    limit.bytes = uint32_t{4096} << shift;
  }
  const uint32_t threshold = packed_threshold_.load(std::memory_order_relaxed);
  if (threshold < limit.bytes) limit.bytes = sizeof(ListNode) + threshold;
  return limit;
}

// -- blocks

ListNode* List::new_node(size_t pack_bytes) {
  const size_t bytes = sizeof(ListNode) + pack_bytes;
  auto* node = new (allocate(bytes)) ListNode();
  node->block_bytes = static_cast<uint32_t>(bytes);
  return node;
}

// Moves the pack to the front of a block of this size, which it fits into.
void List::resize_block(ListNode*& node, size_t block_bytes) {
  before_change(node);
  ListNode* const old = node;
  memmove(old->room(), old->pack(), old->view().bytes());
  old->begin = 0;
  auto* const moved = reinterpret_cast<ListNode*>(
      reallocate(reinterpret_cast<char*>(old), old->block_bytes, block_bytes));
  moved->block_bytes = static_cast<uint32_t>(block_bytes);
  relink(old, moved);  // first, since `node` may refer to head_ or tail_
  node = moved;
}

// Shrinks the node's block to fit, once more than a quarter of it is unused.
void List::fit_block(ListNode*& node) {
  const size_t bytes = sizeof(ListNode) + node->view().bytes();
  if (bytes + node->block_bytes / 4 < node->block_bytes) resize_block(node, bytes);
}

// How large the pack of a new end node may become: a list that is small gets a small one.
size_t List::room_for_new(size_t bytes) const {
  size_t room = std::bit_ceil(std::max(this->bytes() / 4, kBlockBytesMin)) - sizeof(ListNode);
  room = std::min({room, pack_bytes_max(), kEmptyBytes + bytes * limit_.elements});
  return std::max(room, kEmptyBytes + bytes);
}

// -- changes

void List::adopt(View pack) {
  if (tail_ != nullptr) fit_block(tail_);
  const size_t bytes = pack.bytes();
  ListNode* node = new_node(bytes);
  memcpy(node->pack(), pack.pack().data(), bytes);
  link_before(node, nullptr);
  elements_ += pack.count();
  compress_behind(ListEnd::kBack);
}

// The first or last node, with that much room on the outer side of its pack.
ListNode* List::node_with_room(ListEnd end, size_t bytes) {
  ListNode*& node = end == ListEnd::kFront ? head_ : tail_;
  if (node != nullptr && fits(node, bytes)) {
    const size_t pack_bytes = node->view().bytes();
    size_t free = node->capacity() - pack_bytes;
    if (free < std::max<size_t>(bytes, node->block_bytes / 8) && node->block_bytes < limit_.bytes) {
      const size_t grown = std::bit_ceil(sizeof(ListNode) + pack_bytes + bytes + bytes);
      resize_block(node, std::clamp<size_t>(grown, node->block_bytes, limit_.bytes));
      free = node->capacity() - pack_bytes;
    }
    // Moves all free space to the end that needs it. That is rare, since at least an eighth of the
    // block is then free.
    if (free >= bytes && free >= node->block_bytes / 8) {
      before_change(node);
      const size_t begin = end == ListEnd::kFront ? free : 0;
      memmove(node->room() + begin, node->pack(), pack_bytes);
      node->begin = static_cast<uint32_t>(begin);
      return node;
    }
  }
  if (node != nullptr) fit_block(node);
  ListNode* added = new_node(room_for_new(bytes));
  const size_t begin = end == ListEnd::kFront ? added->capacity() - kEmptyBytes : 0;
  set_pack(added, begin, kEmptyBytes, 0);
  added->pack()[kHeaderBytes] = listpack::kEnd;
  link_before(added, end == ListEnd::kFront ? head_ : nullptr);
  compress_behind(end);
  return added;
}

void List::push(ListEnd end, const Element& element) {
  const size_t bytes = element.bytes();
  ListNode* node = end == ListEnd::kFront ? head_ : tail_;
  const auto room = [&] {
    return end == ListEnd::kFront ? node->begin
                                  : node->capacity() - node->begin - node->view().bytes();
  };
  if (node == nullptr || !fits(node, bytes) || room() < bytes) [[unlikely]]
    node = node_with_room(end, bytes);
  before_change(node);
  const View before = node->view();
  const size_t old_bytes = before.bytes(), count = before.stored_count();
  if (end == ListEnd::kFront) {
    set_pack(node, node->begin - bytes, old_bytes + bytes, count + 1);
    element.write(node->pack() + kHeaderBytes);
  } else {
    *element.write(node->pack() + old_bytes - 1) = listpack::kEnd;
    set_pack(node, node->begin, old_bytes + bytes, count + 1);
  }
  elements_++;
}

// Edits a node's listpack, and updates the element counts. The node is plain afterwards.
template <typename Source>
void List::splice(ListNode*& node, size_t at, size_t removed, const Source& source) {
  node = expand(node);
  if (node->form == ListNode::Form::kPassedOver) node->form = ListNode::Form::kUntried;
  before_change(node);
  NodeStorage storage{*this, node};
  const size_t to = node->view().skip(at, removed);
  ASSERT(listpack::splice(storage, at, to - at, removed, source));
  const auto delta = static_cast<int64_t>(source.count()) - static_cast<int64_t>(removed);
  if (inner(node)) NodeTree::add_elements(node, delta);
  elements_ += static_cast<size_t>(delta);
}

// The elements from `at` on go to a node of their own after this one, which is returned.
// REQUIRES: elements are on both sides.
ListNode* List::split(ListNode* node, size_t at) {
  const View view = node->view();
  size_t moved = 0;
  for (size_t i = at; i != view.end(); i = view.next(i)) moved++;
  const listpack::Run run = view.run(at, view.end(), moved);
  ListNode* added = new_node(kEmptyBytes + run.bytes());
  set_pack(added, 0, kEmptyBytes + run.bytes(), moved);
  *run.write(added->pack() + kHeaderBytes) = listpack::kEnd;
  splice(node, at, moved, listpack::Nothing());
  added->form = node->form;
  link_before(added, next(node));
  elements_ += moved;
  fit_block(node);
  return added;
}

void List::insert(Location location, const Element& element) {
  if (!uses_compression()) return insert_into_plain(location, element);
  ListNode* const anchor = anchor_before(location.node);
  insert_into_plain({expand(location.node), location.at}, element);
  close_edit(anchor);
}

void List::insert_into_plain(Location location, const Element& element) {
  ListNode* right = location.node;
  const size_t bytes = element.bytes();
  if (fits(right, bytes)) return splice(right, location.at, 0, element);
  const View view = right->view();
  ListNode* left = nullptr;
  if (location.at == view.first()) {
    left = previous(right);
  } else {
    left = right;
    right = location.at == view.end() ? next(left) : split(left, location.at);
    left = right != nullptr ? previous(right) : tail_;  // split() may have moved it
  }
  if (left != nullptr && fits(left, bytes)) return splice(left, left->pack_bytes() - 1, 0, element);
  if (right != nullptr && fits(right, bytes)) return splice(right, kHeaderBytes, 0, element);
  ListNode* added = new_node(kEmptyBytes + bytes);
  set_pack(added, 0, kEmptyBytes + bytes, 1);
  *element.write(added->pack() + kHeaderBytes) = listpack::kEnd;
  link_before(added, right);
  elements_++;
}

void List::replace(Location location, const Element& element) {
  if (!uses_compression()) return replace_in_plain(location, element);
  ListNode* const anchor = anchor_before(location.node);
  replace_in_plain({expand(location.node), location.at}, element);
  close_edit(anchor);
}

void List::replace_in_plain(Location location, const Element& element) {
  ListNode* node = location.node;
  const View view = node->view();
  const size_t old_bytes = view.next(location.at) - location.at;
  const bool may_share = view.bytes() - old_bytes + element.bytes() <= pack_bytes_max() &&
                         !may_be_ambiguous(element.bytes());
  if (!may_share && view.stored_count() > 1) {
    splice(node, location.at, 1, listpack::Nothing());
    return insert_into_plain({node, location.at}, element);
  }
  splice(node, location.at, 1, element);
  fit_block(node);
}

// Pops `count` elements from the end node. REQUIRES: that node has more than `count`.
void List::pop_some(ListEnd end, size_t count) {
  ListNode* node = end == ListEnd::kFront ? head_ : tail_;
  before_change(node);
  const View view = node->view();
  const size_t bytes = view.bytes(), left = view.stored_count() - count;
  if (end == ListEnd::kFront) {
    const size_t gone = view.skip(kHeaderBytes, count) - kHeaderBytes;
    set_pack(node, node->begin + gone, bytes - gone, left);
  } else {
    size_t at = view.last();
    if (count > 1) at = view.at(-static_cast<int64_t>(count));
    node->pack()[at] = listpack::kEnd;
    set_pack(node, node->begin, at + 1, left);
  }
  elements_ -= count;
}

// Drops the nodes that a pop of `count` elements empties. Returns how many are left to pop.
[[gnu::noinline]] size_t List::pop_nodes(ListEnd end, size_t count) {
  const size_t plain_before = plain_nodes();
  while (count > 0 && count >= end_node(end)->elements()) {
    count -= end_node(end)->elements();
    elements_ -= end_node(end)->elements();
    drop(end_node(end));
  }
  expand_at(end, plain_before);
  return count;
}

void List::pop(ListEnd end, size_t count) {
  DEBUG_ASSERT(count <= elements_);
  if (count > 0 && count >= end_node(end)->elements()) count = pop_nodes(end, count);
  if (count > 0) pop_some(end, count);
}

// Two neighbours become one if that is half full at most.
void List::merge_into_previous(ListNode* node) {
  ListNode* into = previous(node);
  if (into == nullptr) return;
  const size_t bytes = node->pack_bytes() - kEmptyBytes, count = node->elements();
  if (into->pack_bytes() + bytes > pack_bytes_max() / 2 || !fits(into, bytes, count)) return;
  node = expand(node);
  splice(into, into->pack_bytes() - 1, 0, node->view().all());
  if (node->form == ListNode::Form::kExpanded) into->form = node->form;  // Z9
  if (next_to_repack_ == node) next_to_repack_ = into;
  elements_ -= count;
  drop(node);
}

// The node may go, or merge with its neighbour towards `from`. Its other neighbour is not touched.
size_t List::erase_in_node(ListNode* node, const Element& element, ListEnd from, size_t limit) {
  const bool forward = from == ListEnd::kFront;
  if (node->is_compressed() || is_observed()) {
    compression::BlockLease lease;
    lease.bypass_cache();
    if (node->read(lease).find(element, kHeaderBytes, 0) == listpack::kNone) return 0;
    node = expand(node);
    before_change(node);
  }
  NodeStorage storage{*this, node};
  const size_t erased = listpack::erase_equal(storage, element, forward, limit);
  if (erased == 0) return 0;
  if (inner(node)) NodeTree::add_elements(node, -static_cast<int64_t>(erased));
  elements_ -= erased;
  if (node->view().empty()) {
    drop(node);
    return erased;
  }
  fit_block(node);
  if (ListNode* merged = forward ? node : next(node)) merge_into_previous(merged);
  return erased;
}

size_t List::erase_equal(const Element& element, ListEnd from, size_t limit) {
  const ListEnd other_end = from == ListEnd::kFront ? ListEnd::kBack : ListEnd::kFront;
  const size_t plain_before = plain_nodes();
  size_t erased = 0;
  for (ListNode* node = end_node(from); node != nullptr && erased < limit;) {
    ListNode* const following = inward(node, from);
    const size_t here = erase_in_node(node, element, from, limit - erased);
    if (here > 0 && following != nullptr) {
      if (ListNode* const edited = inward(following, other_end)) close(edited);
    }
    erased += here;
    node = following;
  }
  expand_at(from, plain_before);
  expand_at(other_end, plain_before);
  return erased;
}

// -- OBJECT ENCODING

bool List::fits_listpack(const Limit& limit, size_t more_bytes, size_t more_elements) const {
  if (elements_ + more_elements > limit.elements) return false;
  size_t bytes = kEmptyBytes + more_bytes;
  for (ListNode* node = head_; node != nullptr && bytes <= limit.bytes; node = next(node))
    bytes += node->pack_bytes() - kEmptyBytes;
  return bytes <= limit.bytes;
}

// If the option limits the element count, a single element of any size fits one node, although it
// could not have been added to a listpack.
bool List::fits_one_node(const Limit& limit) const {
  if (limit.elements == kElementsMax || elements_ != 1) return fits_listpack(limit, 0, 0);
  return limit.elements > 0 && head_->view().bytes() <= packed_threshold_.load();
}

void List::has_shrunk(const Limit& limit) {
  if (is_listpack_) return;
  Limit half = limit;
  (limit.elements < kElementsMax ? half.elements : half.bytes) /= 2;
  is_listpack_ = fits_one_node(half);
}

}  // namespace cobnut
