// A B+tree of small records. A stream uses it for blocks and pending entries by id, and for groups
// and consumers by name. Leaves have 1 KiB and are doubly linked. An inner node always keeps the
// exact first key of each child, so a key may safely point into a record's own memory.
//
//   leaf   count, capacity | previous | next | records ...      (a tree of one leaf starts smaller)
//   inner  count | (key, child) ...
//
// Find, insert and erase take O(log n), and split or merge at most one node per level. Records that
// are inserted in order fill their leaves completely. Every call that changes the tree must pass
// the same collection as `memory`. Any change invalidates all cursors and Record pointers.
//
// `Order` defines the static functions Key key(const Record&) and Probe probe(const Key&), for any
// types Key and Probe. Searches compare Probes with < and ==.
#pragma once

#include <algorithm>
#include <cstdint>
#include <type_traits>
#include <utility>

#include "base/assert.h"
#include "types/stream/accounted.h"
#include "types/stream/stream_id.h"

namespace cobnut {

template <typename Record, typename Order, size_t kNodeBytes = 1024>
class OrderedTree {
  static_assert(std::is_trivially_copyable_v<Record>);
  using Key = decltype(Order::key(std::declval<const Record&>()));
  using Probe = decltype(Order::probe(std::declval<const Key&>()));

  struct Node {
    uint16_t count;
    uint16_t capacity;
  };
  struct Leaf : Node {
    Leaf* previous;
    Leaf* next;
    Record* records() { return reinterpret_cast<Record*>(this + 1); }
  };
  struct Child {
    Key key;
    Node* node;
  };
  struct Inner : Node {
    uint64_t unused;
    Child* children() { return reinterpret_cast<Child*>(this + 1); }
  };
  static_assert(sizeof(Leaf) % alignof(Record) == 0 && sizeof(Inner) % alignof(Child) == 0);

 public:
  static constexpr size_t kLeafMax = (kNodeBytes - sizeof(Leaf)) / sizeof(Record);
  static constexpr size_t kInnerMax = (kNodeBytes - sizeof(Inner)) / sizeof(Child);
  static_assert(kLeafMax >= 4 && kInnerMax >= 4);

  class Cursor {
   public:
    Cursor() = default;
    explicit operator bool() const { return leaf_ != nullptr; }
    Record& operator*() const { return leaf_->records()[index_]; }
    Record* operator->() const { return &leaf_->records()[index_]; }
    void next() {
      if (++index_ < leaf_->count) return;
      leaf_ = leaf_->next;
      index_ = 0;
    }
    void previous() {
      if (index_-- > 0) return;
      leaf_ = leaf_->previous;
      index_ = leaf_ != nullptr ? leaf_->count - 1u : 0;
    }

   private:
    friend class OrderedTree;
    Cursor(Leaf* leaf, size_t index) : leaf_(leaf), index_(static_cast<uint32_t>(index)) {}
    Leaf* leaf_ = nullptr;
    uint32_t index_ = 0;
  };

  OrderedTree() = default;
  OrderedTree(const OrderedTree&) = delete;
  OrderedTree& operator=(const OrderedTree&) = delete;
  ~OrderedTree() { ASSERT(root_ == nullptr); }

  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  size_t nodes() const { return nodes_; }

  Record* find(Probe probe) const {
    Cursor cursor = lower_bound(probe);
    return cursor && probe_of(*cursor) == probe ? &*cursor : nullptr;
  }
  Cursor first() const {
    if (root_ == nullptr) return {};
    Node* node = root_;
    for (int level = height_; level > 0; level--) node = inner(node)->children()[0].node;
    return {leaf(node), 0};
  }
  Cursor last() const {
    if (root_ == nullptr) return {};
    Node* node = root_;
    for (int level = height_; level > 0; level--)
      node = inner(node)->children()[node->count - 1].node;
    return {leaf(node), node->count - 1u};
  }
  Cursor lower_bound(Probe probe) const {  // returns the first record >= probe
    if (root_ == nullptr) return {};
    Leaf* found = leaf_of(probe);
    const size_t index = lower_index(found, probe);
    if (index < found->count) return {found, index};
    return {found->next, 0};
  }
  Cursor floor(Probe probe) const {  // returns the last record <= probe
    if (root_ == nullptr) return {};
    Leaf* found = leaf_of(probe);
    const size_t index = lower_index(found, probe);
    Cursor cursor(found, index);
    if (!has_at(found, index, probe)) cursor.previous();
    return cursor;
  }

  // Inserts the record. Returns false, and stores nothing, if its key exists already.
  bool insert(AccountedCollection& memory, const Record& record) {
    const size_t before = size_;
    if (root_ == nullptr) {
      root_ = new_leaf(memory, kLeafMin);
    } else if (height_ == 0 && root_->count == root_->capacity && root_->capacity < kLeafMax) {
      grow_root(memory);
    }
    const Child split = insert_into(memory, root_, height_, true, record);
    if (split.node != nullptr) add_root(memory, split);
    return size_ != before;
  }

  bool erase(AccountedCollection& memory, Probe probe) {
    if (root_ == nullptr || !erase_from(memory, root_, height_, probe)) return false;
    size_--;
    while (height_ > 0 && root_->count == 1) {
      Node* child = inner(root_)->children()[0].node;
      free_inner(memory, root_);
      root_ = child;
      height_--;
    }
    if (root_->count == 0) {
      free_leaf(memory, leaf(root_));
      root_ = nullptr;
    }
    return true;
  }

  // Calls `dispose` for each record of the last leaf, and then frees that leaf. Returns the
  // number of those records.
  template <typename Dispose>
  size_t free_last_leaf(AccountedCollection& memory, Dispose dispose) {
    if (root_ == nullptr) return 0;
    Leaf* freed = last().leaf_;
    const size_t count = freed->count;
    for (size_t i = 0; i < count; i++) dispose(freed->records()[i]);
    if (drop_last(memory, root_, height_)) {
      root_ = nullptr;
      height_ = 0;
    }
    size_ -= count;
    return count;
  }
  size_t free_last_leaf(AccountedCollection& memory) {
    return free_last_leaf(memory, [](const Record&) {});
  }

 private:
  static constexpr size_t kLeafMin = 2;

  static Leaf* leaf(Node* node) { return static_cast<Leaf*>(node); }
  static Inner* inner(Node* node) { return static_cast<Inner*>(node); }
  static Record* items(Leaf* in) { return in->records(); }
  static Child* items(Inner* in) { return in->children(); }
  static Probe probe_of(const Record& record) { return Order::probe(Order::key(record)); }
  // Returns the allocation size of a leaf. A leaf of full capacity takes kNodeBytes. The
  // capacity of a smaller leaf is a power of two.
  static size_t leaf_bytes(size_t capacity) {
    return capacity == kLeafMax ? kNodeBytes : sizeof(Leaf) + capacity * sizeof(Record);
  }
  static Key first_key(Node* node, int level) {
    return level == 0 ? Order::key(leaf(node)->records()[0]) : inner(node)->children()[0].key;
  }

  Leaf* new_leaf(AccountedCollection& memory, size_t capacity) {
    auto* made = reinterpret_cast<Leaf*>(memory.allocate(leaf_bytes(capacity)));
    *made = Leaf{{0, static_cast<uint16_t>(capacity)}, nullptr, nullptr};
    nodes_++;
    return made;
  }
  Inner* new_inner(AccountedCollection& memory) {
    auto* made = reinterpret_cast<Inner*>(memory.allocate(kNodeBytes));
    *made = Inner{{0, static_cast<uint16_t>(kInnerMax)}, 0};
    nodes_++;
    return made;
  }
  void free_leaf(AccountedCollection& memory, Leaf* freed) {
    if (freed->previous != nullptr) freed->previous->next = freed->next;
    if (freed->next != nullptr) freed->next->previous = freed->previous;
    memory.release(reinterpret_cast<char*>(freed), leaf_bytes(freed->capacity));
    nodes_--;
  }
  void free_inner(AccountedCollection& memory, Node* freed) {
    memory.release(reinterpret_cast<char*>(freed), kNodeBytes);
    nodes_--;
  }

  static size_t lower_index(Leaf* in, Probe probe) {
    const auto is_before = [&](const Record& record) { return probe_of(record) < probe; };
    return std::partition_point(items(in), items(in) + in->count, is_before) - items(in);
  }
  static bool has_at(Leaf* in, size_t index, Probe probe) {
    return index < in->count && probe_of(items(in)[index]) == probe;
  }
  // Returns the index of the last child whose first key is <= probe, or 0 if there is none.
  static size_t child_index(Inner* in, Probe probe) {
    const auto is_reached = [&](const Child& child) { return !(probe < Order::probe(child.key)); };
    return std::partition_point(items(in) + 1, items(in) + in->count, is_reached) - items(in) - 1;
  }
  Leaf* leaf_of(Probe probe) const {
    Node* node = root_;
    for (int level = height_; level > 0; level--)
      node = inner(node)->children()[child_index(inner(node), probe)].node;
    return leaf(node);
  }

  void grow_root(AccountedCollection& memory) {
    const size_t old = root_->capacity;
    const size_t capacity = old * 4 > kLeafMax ? kLeafMax : old * 2;
    root_ = reinterpret_cast<Node*>(
        memory.reallocate(reinterpret_cast<char*>(root_), leaf_bytes(old), leaf_bytes(capacity)));
    root_->capacity = static_cast<uint16_t>(capacity);
  }
  void add_root(AccountedCollection& memory, const Child& split) {
    Inner* root = new_inner(memory);
    root->children()[0] = {first_key(root_, height_), root_};
    root->children()[1] = split;
    root->count = 2;
    root_ = root;
    height_++;
  }

  // These four work on the records of leaves, or on the children of inner nodes.
  static void insert_item(auto* in, size_t at, const auto& item) {
    std::copy_backward(items(in) + at, items(in) + in->count, items(in) + in->count + 1);
    items(in)[at] = item;
    in->count++;
  }
  static void erase_item(auto* in, size_t at) {
    std::copy(items(in) + at + 1, items(in) + in->count, items(in) + at);
    in->count--;
  }
  // Moves the items from `first` on to the end of another node.
  static void move_items(auto* from, size_t first, auto* to) {
    std::copy(items(from) + first, items(from) + from->count, items(to) + to->count);
    to->count = static_cast<uint16_t>(to->count + from->count - first);
    from->count = static_cast<uint16_t>(first);
  }
  // Divides a full node and the new item between that node and the empty `right`. Records mostly
  // arrive in order, so the node stays full if the new item is the last of the whole tree.
  static void split_for(auto* in, auto* right, bool rightmost, size_t at, const auto& item) {
    const size_t kept = rightmost && at == in->count ? in->count : in->count / 2;
    move_items(in, kept, right);
    const bool goes_right = at > kept || kept == in->capacity;
    goes_right ? insert_item(right, at - kept, item) : insert_item(in, at, item);
  }

  // These three return the new right neighbour of their node, or an empty Child without a split.
  Child insert_into(AccountedCollection& memory, Node* node, int level, bool rightmost,
                    const Record& record) {
    if (level == 0) return insert_into_leaf(memory, leaf(node), record);
    Inner* in = inner(node);
    const size_t at = child_index(in, probe_of(record));
    const bool last = rightmost && at + 1 == in->count;
    const Child split = insert_into(memory, in->children()[at].node, level - 1, last, record);
    in->children()[at].key = first_key(in->children()[at].node, level - 1);
    return split.node != nullptr ? add_child(memory, in, at + 1, rightmost, split) : split;
  }

  Child insert_into_leaf(AccountedCollection& memory, Leaf* in, const Record& record) {
    const Probe probe = probe_of(record);
    const size_t at = lower_index(in, probe);
    if (has_at(in, at, probe)) return {};
    size_++;
    if (in->count < in->capacity) {
      insert_item(in, at, record);
      return {};
    }
    Leaf* right = new_leaf(memory, kLeafMax);
    split_for(in, right, in->next == nullptr, at, record);
    right->previous = in;
    right->next = in->next;
    if (right->next != nullptr) right->next->previous = right;
    in->next = right;
    return {first_key(right, 0), right};
  }

  Child add_child(AccountedCollection& memory, Inner* in, size_t at, bool rightmost,
                  const Child& child) {
    if (in->count < kInnerMax) {
      insert_item(in, at, child);
      return {};
    }
    Inner* right = new_inner(memory);
    split_for(in, right, rightmost, at, child);
    return {right->children()[0].key, right};
  }

  bool erase_from(AccountedCollection& memory, Node* node, int level, Probe probe) {
    if (level == 0) {
      Leaf* in = leaf(node);
      const size_t at = lower_index(in, probe);
      if (!has_at(in, at, probe)) return false;
      erase_item(in, at);
      return true;
    }
    Inner* in = inner(node);
    const size_t at = child_index(in, probe);
    Child& child = in->children()[at];
    if (!erase_from(memory, child.node, level - 1, probe)) return false;
    if (child.node->count == 0) {
      level == 1 ? free_leaf(memory, leaf(child.node)) : free_inner(memory, child.node);
      erase_item(in, at);
      return true;
    }
    child.key = first_key(child.node, level - 1);
    if (child.node->count * size_t{4} >= child_max(level)) return true;
    if (at + 1 < in->count && merged(memory, in, at, level)) return true;
    if (at > 0) merged(memory, in, at - 1, level);
    return true;
  }
  static size_t child_max(int level) { return level == 1 ? kLeafMax : kInnerMax; }

  // Merges child `at + 1` into child `at`, if the result is at most 3/4 full. Returns whether it
  // did.
  bool merged(AccountedCollection& memory, Inner* in, size_t at, int level) {
    Node* left = in->children()[at].node;
    Node* right = in->children()[at + 1].node;
    if (static_cast<size_t>(left->count + right->count) * 4 > child_max(level) * 3) return false;
    level == 1 ? move_items(leaf(right), 0, leaf(left)) : move_items(inner(right), 0, inner(left));
    level == 1 ? free_leaf(memory, leaf(right)) : free_inner(memory, right);
    erase_item(in, at + 1);
    return true;
  }

  // Frees the last leaf below `node`. Returns true if `node` itself was freed too.
  bool drop_last(AccountedCollection& memory, Node* node, int level) {
    if (level == 0) {
      free_leaf(memory, leaf(node));
      return true;
    }
    if (drop_last(memory, inner(node)->children()[node->count - 1].node, level - 1)) node->count--;
    if (node->count > 0) return false;
    free_inner(memory, node);
    return true;
  }

  Node* root_ = nullptr;
  size_t size_ = 0;
  uint32_t nodes_ = 0;
  int height_ = 0;  // number of levels of inner nodes above the leaves
};

// An OrderedTree ordering for records that are their own keys.
template <typename Record>
struct NaturalOrder {
  static Record key(const Record& record) { return record; }
  static Record probe(const Record& key) { return key; }
};
template <typename Record>
using OrderedSet = OrderedTree<Record, NaturalOrder<Record>>;

// An OrderedTree ordering for records that stand for the ids from their field `first` on.
struct FirstIdOrder {
  static StreamId key(const auto& record) { return record.first; }
  static StreamId probe(StreamId key) { return key; }
};

}  // namespace cobnut
