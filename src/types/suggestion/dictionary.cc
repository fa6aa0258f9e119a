#include "types/suggestion/dictionary.h"

#include <algorithm>
#include <cmath>
#include <new>
#include <string>
#include <utility>

#include "base/assert.h"

namespace cobnut::suggestion {
namespace {

// Two neighbours become one node if they use at most this many slots together.
constexpr size_t kMergedSlotsMax = kNodeSlots * 2 / 3;

template <typename Slot>
void insert_slot(DictionaryNode<Slot>& node, size_t index, const Slot& slot) {
  ASSERT_OP(node.size, <, kNodeSlots);
  Slot* const slots = node.slots.data();
  std::copy_backward(slots + index, slots + node.size, slots + node.size + 1);
  slots[index] = slot;
  node.size++;
}

template <typename Slot>
void erase_slot(DictionaryNode<Slot>& node, size_t index) {
  Slot* const slots = node.slots.data();
  std::copy(slots + index + 1, slots + node.size, slots + index);
  node.size--;
}

// Moves the slots from `first` on to the end of another node.
template <typename Slot>
void move_slots(DictionaryNode<Slot>& from, size_t first, DictionaryNode<Slot>& to) {
  std::ranges::copy(from.used().subspan(first), to.slots.data() + to.size);
  to.size += from.size - first;
  from.size = first;
}

size_t slots_used(const Subtree& tree) {
  return tree.height == 0 ? tree.leaf().size : tree.branch().size;
}

// Counts suggestions that are now below the node of `tree`.
void include_in(Subtree& tree, size_t count, const Summary& summary) {
  if (tree.count == 0) tree.summary = summary;
  tree.summary.add(summary);
  tree.count += count;
  tree.first = tree.height == 0 ? tree.leaf().slots[0] : tree.branch().slots[0].first;
}

// Computes the count, the summary and the first suggestion from the slots of the node.
void summarize(Subtree& tree) {
  tree = {.node = tree.node, .height = tree.height};
  if (tree.height == 0) {
    for (const Suggestion* each : tree.leaf().used()) include_in(tree, 1, Summary::of(*each));
  } else {
    for (const Subtree& child : tree.branch().used()) include_in(tree, child.count, child.summary);
  }
}

// Returns the index of the child that holds `position`, and makes `position` relative to that
// child. The last child also holds the position after its end.
size_t child_with(const Branch& branch, size_t& position) {
  size_t index = 0;
  while (index + 1 < branch.size && position >= branch.slots[index].count)
    position -= branch.slots[index++].count;
  return index;
}

// Returns the position of the first suggestion for which is_before() is false.
template <typename IsBefore>
size_t partition_point_of(const Subtree& root, IsBefore is_before) {
  size_t position = 0;
  const Subtree* tree = &root;
  while (tree->height > 0) {
    const std::span<const Subtree> children = tree->branch().used();
    const auto next = std::ranges::partition_point(children.subspan(1), is_before, &Subtree::first);
    for (tree = children.data(); tree != &next[-1]; tree++) position += tree->count;
  }
  const std::span<Suggestion* const> slots = tree->leaf().used();
  return position + (std::ranges::partition_point(slots, is_before) - slots.begin());
}

void visit_below(const Subtree& tree, const std::function<void(const Leaf&)>& visit) {
  if (tree.height == 0) {
    visit(tree.leaf());
  } else {
    for (const Subtree& child : tree.branch().used()) visit_below(child, visit);
  }
}

}  // namespace

Dictionary::Dictionary(CollectionHeap& heap) : BlockCollection(heap, sizeof(Dictionary)) {
  root_.node = make_node<Suggestion*>();
}

// ---- reading

const Suggestion* Dictionary::find(Bytes text) const {
  if (text.size() > kTextBytesMax) return nullptr;
  return at_if_equal(lower_bound(key_of(text), text), text);
}

const Suggestion* Dictionary::at_if_equal(size_t position, Bytes text) const {
  const Suggestion* const found = position < elements() ? &at(position) : nullptr;
  return found != nullptr && found->text() == text ? found : nullptr;
}

size_t Dictionary::lower_bound(Bytes key, Bytes text) const {
  return partition_point_of(root_, [&](const Suggestion* each) {
    const int order = each->key().compare(key);
    return order < 0 || (order == 0 && each->text() < text);
  });
}

size_t Dictionary::end_of_prefix(Bytes prefix) const {
  return partition_point_of(root_, [&](const Suggestion* each) {
    return each->key().substr(0, prefix.size()) <= prefix;
  });
}

const Suggestion& Dictionary::at(size_t position) const {
  ASSERT_OP(position, <, elements());
  const Subtree* tree = &root_;
  while (tree->height > 0) tree = &tree->branch().slots[child_with(tree->branch(), position)];
  return *tree->leaf().slots[position];
}

void Dictionary::for_each(const std::function<void(const Suggestion&)>& visit) const {
  for_each_leaf([&](const Leaf& leaf) {
    for (const Suggestion* each : leaf.used()) visit(*each);
  });
}

void Dictionary::for_each_leaf(const std::function<void(const Leaf&)>& visit) const {
  visit_below(root_, visit);
}

// ---- changing

void Dictionary::set(Bytes text, float score, Bytes payload) {
  const std::string key = key_of(text);
  const size_t position = lower_bound(key, text);
  if (at_if_equal(position, text) == nullptr)
    return insert(position, make(key, text, score, payload));
  edit(position, [&](Leaf& leaf, size_t index) {
    Suggestion*& old = leaf.slots[index];
    if (payload.begin() == old->payload().begin() && payload.size() == old->payload_bytes) {
      before_change(old);
      old->score = score;
    } else {
      destroy(std::exchange(old, make(key, text, score, payload)));
    }
  });
}

bool Dictionary::erase(Bytes text) {
  if (text.size() > kTextBytesMax) return false;
  const size_t position = lower_bound(key_of(text), text);
  if (at_if_equal(position, text) == nullptr) return false;
  edit(position, [&](Leaf& leaf, size_t index) {
    destroy(leaf.slots[index]);
    erase_slot(leaf, index);
  });
  return true;
}

bool Dictionary::free_some(size_t elements) {
  const size_t kept = root_.count - std::min(elements, root_.count);
  while (root_.count > kept) {
    edit(root_.count - 1, [&](Leaf& leaf, size_t) {
      while (leaf.size > 0) destroy(leaf.slots[--leaf.size]);
    });
  }
  if (root_.count > 0) return true;
  destroy_node(root_.leaf());
  return false;
}

Collection* Dictionary::copy(CollectionHeap& to) const {
  auto* const twin = new Dictionary(to);
  for_each([&](const Suggestion& each) {
    twin->insert(twin->elements(), twin->make(each.key(), each.text(), each.score, each.payload()));
  });
  return twin;
}

Suggestion* Dictionary::make(Bytes key, Bytes text, float score, Bytes payload) {
  ASSERT(is_within_limits(text, payload) && key.size() <= UINT16_MAX && !std::isnan(score));
  if (text == key) text = {};
  const Suggestion head{.score = score,
                        .payload_bytes = static_cast<uint32_t>(payload.size()),
                        .key_bytes = static_cast<uint16_t>(key.size()),
                        .text_bytes = static_cast<uint16_t>(text.size()),
                        .length = static_cast<uint16_t>(length_of(key))};
  char* const block = allocate(head.block_bytes());
  char* end = block + sizeof head;
  for (const Bytes part : {key, text, payload}) end = std::ranges::copy(part, end).out;
  return new (block) Suggestion(head);
}

void Dictionary::insert(size_t position, Suggestion* suggestion) {
  const Summary added = Summary::of(*suggestion);
  const auto change = [&](Leaf& leaf, size_t index) { insert_slot(leaf, index, suggestion); };
  edit(position, change, &added);
}

void Dictionary::destroy(Suggestion* suggestion) {
  before_change(suggestion);
  release(reinterpret_cast<char*>(suggestion), suggestion->block_bytes());
}

// ---- the shape of the tree

void Dictionary::edit(size_t position, const LeafEdit& change, const Summary* added) {
  const bool appends = position == root_.count;
  edit_below(root_, position, appends, change, added);
  if (slots_used(root_) == kNodeSlots) {
    Branch& top = *make_node<Subtree>();
    insert_slot(top, 0, root_);
    rebalance(top, 0, appends);
    root_.node = &top;
    root_.height++;
    summarize(root_);
  }
  while (root_.height > 0 && root_.branch().size == 1) {
    Branch& top = root_.branch();
    root_ = top.slots[0];
    destroy_node(top);
  }
}

void Dictionary::edit_below(Subtree& tree, size_t position, bool appends, const LeafEdit& change,
                            const Summary* added) {
  if (tree.height == 0) {
    before_change(tree.node);
    change(tree.leaf(), position);
  } else {
    const size_t index = child_with(tree.branch(), position);
    edit_below(tree.branch().slots[index], position, appends, change, added);
    rebalance(tree.branch(), index, appends);
  }
  added != nullptr ? include_in(tree, 1, *added) : summarize(tree);
}

// Splits a child that is full, removes one that is empty, or merges it with a small neighbour.
// Appending leaves full nodes behind, so a dictionary that is loaded in order is dense.
void Dictionary::rebalance(Branch& parent, size_t index, bool appends) {
  parent.slots[index].height == 0 ? rebalance_as<Suggestion*>(parent, index, appends)
                                  : rebalance_as<Subtree>(parent, index, appends);
}

template <typename Slot>
void Dictionary::rebalance_as(Branch& parent, size_t index, bool appends) {
  const auto node = [&](size_t i) -> auto& {
    return *static_cast<DictionaryNode<Slot>*>(parent.slots[i].node);
  };
  const auto remove = [&](size_t i) {
    destroy_node(node(i));
    erase_slot(parent, i);
  };
  if (node(index).size == 0) return remove(index);
  if (node(index).size == kNodeSlots) {
    insert_slot(parent, index + 1, {.node = make_node<Slot>(), .height = parent.slots[0].height});
    move_slots(node(index), appends ? kNodeSlots - 1 : kNodeSlots / 2, node(index + 1));
    summarize(parent.slots[index]);
    return summarize(parent.slots[index + 1]);
  }
  for (size_t right = std::max<size_t>(index, 1); right < std::min(index + 2, parent.size);
       right++) {
    if (node(right - 1).size + node(right).size > kMergedSlotsMax) continue;
    before_change(&node(right - 1));
    before_change(&node(right));
    move_slots(node(right), 0, node(right - 1));
    summarize(parent.slots[right - 1]);
    return remove(right);
  }
}

template <typename Slot>
DictionaryNode<Slot>* Dictionary::make_node() {
  return new (allocate(sizeof(DictionaryNode<Slot>))) DictionaryNode<Slot>;
}

template <typename Slot>
void Dictionary::destroy_node(DictionaryNode<Slot>& node) {
  release(reinterpret_cast<char*>(&node), sizeof node);
}

}  // namespace cobnut::suggestion
