// The nodes of a list as wholes: their order, and freeing and copying all of them.
#include "types/list/list.h"

namespace cobnut {

// -- the order of the nodes

ListNode* List::next(ListNode* node) const {
  if (node == tail_) return nullptr;
  ListNode* following = node == head_ ? tree_.first() : NodeTree::next(node);
  return following != nullptr ? following : tail_;
}

ListNode* List::previous(ListNode* node) const {
  if (node == head_) return nullptr;
  ListNode* preceding = node == tail_ ? tree_.last() : NodeTree::previous(node);
  return preceding != nullptr ? preceding : head_;
}

// Links a filled node before `location`, or at the end if `location` is nullptr.
void List::link_before(ListNode* node, ListNode* location) {
  nodes_++;
  if (head_ == nullptr) {
    head_ = tail_ = node;
  } else if (location == head_) {
    if (head_ != tail_) tree_.insert_after(head_, nullptr);
    head_ = node;
  } else if (location == nullptr) {
    if (head_ != tail_) tree_.insert_after(tail_, tree_.last());
    tail_ = node;
  } else {
    ListNode* preceding = previous(location);
    tree_.insert_after(node, preceding == head_ ? nullptr : preceding);
  }
}

void List::unlink(ListNode* node) {
  if (next_to_repack_ == node) next_to_repack_ = next(node);
  nodes_--;
  if (head_ == tail_) {
    head_ = tail_ = nullptr;
  } else if (node == head_) {
    head_ = tree_.empty() ? tail_ : tree_.first();
    if (head_ != tail_) tree_.remove(head_);
  } else if (node == tail_) {
    tail_ = tree_.empty() ? head_ : tree_.last();
    if (head_ != tail_) tree_.remove(tail_);
  } else {
    tree_.remove(node);
  }
}

void List::drop(ListNode* node) {
  before_change(node);
  unlink(node);
  free_node(node);
}

ListNode* List::find_node(size_t* index) const {
  DEBUG_ASSERT(*index < elements_);
  const size_t in_head = head_->elements(), before_tail = elements_ - tail_->elements();
  if (*index < in_head) return head_;
  if (*index >= before_tail) {
    *index -= before_tail;
    return tail_;
  }
  *index -= in_head;
  return tree_.find(index);
}

List::Location List::find(size_t index) const {
  ListNode* const node = find_node(&index);
  compression::BlockLease lease;
  return {node, node->read(lease).at(static_cast<int64_t>(index))};
}

// Updates the pointers to a node that has moved. It never reads `*old`.
void List::relink(const ListNode* old, ListNode* node) {
  if (inner(old)) tree_.moved(old, node);
  if (head_ == old) head_ = node;
  if (tail_ == old) tail_ = node;
  if (next_to_repack_ == old) next_to_repack_ = node;
}

void List::free_node(ListNode* node) {
  if (node->is_compressed()) uncount_compressed(node->compressed());
  release(reinterpret_cast<char*>(node), node->block_bytes);
}

// -- whole lists

bool List::free_some(size_t elements) {
  size_t freed = 0;
  while (freed < elements) {
    ListNode* node = head_ != nullptr ? head_ : tail_;
    if (node == tail_) tail_ = nullptr;
    if (node == head_) head_ = nullptr;
    if (node == nullptr) node = tree_.take_first();
    if (node == nullptr) return false;
    freed += node->elements();
    free_node(node);
  }
  return true;
}

Collection* List::copy(CollectionHeap& to) const {
  auto* copied = new List(to, limit_);
  for (ListNode* node = head_; node != nullptr; node = next(node)) {
    const size_t bytes = node->is_compressed() ? node->capacity() : node->pack_bytes();
    ListNode* own = copied->new_node(bytes);
    memcpy(own->pack(), node->pack(), bytes);
    own->form = node->form;
    if (own->is_compressed()) copied->count_compressed(own->compressed());
    copied->link_before(own, nullptr);
  }
  copy_depth_to(*copied);
  copied->elements_ = elements_;
  copied->is_listpack_ = is_listpack_;
  return copied;
}

}  // namespace cobnut
