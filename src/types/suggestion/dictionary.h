// The value of FT.SUGADD: suggestions in a B+ tree, ordered by key and then by text. So the
// completions of a prefix are a range of positions. A branch knows the number of suggestions below
// each child, and their Summary, by which completion.h skips nearly all of that range.
//
// A trie would be as deep as its longest text. This tree has 5 levels for a million suggestions,
// and its functions recurse no deeper than that.
//
// Owner: the thread that holds the shard. Any number of readers may call the const functions.
// Cost: O(log N) for a change. A suggestion takes its block, and about 18 bytes of the tree.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>

#include "base/bytes.h"
#include "keyspace/keyspace.h"
#include "keyspace/values/block_collection.h"
#include "keyspace/values/entry.h"
#include "types/suggestion/suggestion.h"

namespace cobnut::suggestion {

// A node is split as soon as it is full. A leaf takes 256 bytes.
constexpr size_t kNodeSlots = 31;

template <typename Slot>
struct DictionaryNode {
  size_t size = 0;
  std::array<Slot, kNodeSlots> slots;

  std::span<const Slot> used() const { return {slots.data(), size}; }
};

struct Subtree;
using Leaf = DictionaryNode<Suggestion*>;
using Branch = DictionaryNode<Subtree>;

struct Subtree {
  void* node = nullptr;
  const Suggestion* first = nullptr;
  size_t count = 0;      // the number of suggestions
  Summary summary = {};  // It is meaningless while the count is 0.
  uint8_t height = 0;    // `node` is a Leaf at height 0, and a Branch above

  Leaf& leaf() const { return *static_cast<Leaf*>(node); }
  Branch& branch() const { return *static_cast<Branch*>(node); }
};

class Dictionary final : public BlockCollection {
 public:
  explicit Dictionary(CollectionHeap& heap);
  // REQUIRES: the entry has Type::kSuggestions.
  static const Dictionary& of(const Entry& entry) {
    return static_cast<const Dictionary&>(*entry.collection());
  }

  const Suggestion* find(Bytes text) const;  // The case of `text` matters.
  // Adds a suggestion, or replaces the one with that text. `payload` may be a view of the old one.
  // REQUIRES: is_within_limits(text, payload), and the score is not NaN.
  void set(Bytes text, float score, Bytes payload);
  bool erase(Bytes text);

  const Subtree& root() const { return root_; }
  // Returns the number of suggestions that come before this key and text.
  size_t lower_bound(Bytes key, Bytes text = {}) const;
  // Returns the position after the last suggestion whose key begins with `prefix`.
  size_t end_of_prefix(Bytes prefix) const;
  const Suggestion& at(size_t position) const;  // REQUIRES: position < elements()
  void for_each(const std::function<void(const Suggestion&)>& visit) const;
  // Observers hear of a leaf before it changes, and then of each suggestion that does (Y2).
  void for_each_leaf(const std::function<void(const Leaf&)>& visit) const;

  size_t elements() const override { return root_.count; }
  bool free_some(size_t elements) override;
  Collection* copy(CollectionHeap& to) const override;

 private:
  // Changes the leaf that holds a position. It gets the position within that leaf.
  using LeafEdit = std::function<void(Leaf&, size_t)>;

  const Suggestion* at_if_equal(size_t position, Bytes text) const;
  Suggestion* make(Bytes key, Bytes text, float score, Bytes payload);
  void insert(size_t position, Suggestion* suggestion);
  void destroy(Suggestion* suggestion);
  // `added` describes the new suggestion, if the change only inserts one.
  void edit(size_t position, const LeafEdit& change, const Summary* added = nullptr);
  void edit_below(Subtree& tree, size_t position, bool appends, const LeafEdit& change,
                  const Summary* added);
  void rebalance(Branch& parent, size_t index, bool appends);
  template <typename Slot>
  void rebalance_as(Branch& parent, size_t index, bool appends);
  template <typename Slot>
  DictionaryNode<Slot>* make_node();
  template <typename Slot>
  void destroy_node(DictionaryNode<Slot>& node);

  Subtree root_;
};

inline Value value_of(Dictionary* dictionary) {
  return {.type = Type::kSuggestions, .encoding = Encoding::kModule, .collection = dictionary};
}

}  // namespace cobnut::suggestion
