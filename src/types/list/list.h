// The encoding of a large list, like Redis's quicklist. Its nodes are listpacks, limited by
// list-max-listpack-size (8 KiB by default). The first and the last node are kept separately, so a
// push or a pop changes only one node and a count. The other nodes are in a tree ordered by element
// index (node_tree.h). So LINDEX, LSET and LINSERT take O(log n), and move at most the bytes of one
// node. An element that is too large for a node gets its own node. So does an ambiguous one
// (backlen.h), which a file can then hold as a plain node. The overhead is 48 + 7 bytes per node,
// and 2 bytes per element.
//
// Inner nodes may be compressed (list_compression.cc). The first and the last node never are.
// Owner: the thread that holds the shard.
#pragma once

#include <atomic>

#include "keyspace/compression/compressible.h"
#include "types/list/node_tree.h"
#include "types/listpack/backlen.h"
#include "types/listpack/listpack.h"

namespace cobnut {

enum class ListEnd : uint8_t { kFront, kBack };

class List final : public CompressibleCollection {
 public:
  // Size limits for a node that holds more than one element.
  struct Limit {
    uint32_t bytes;  // maximum size of the node's allocation, including its header
    uint32_t elements;
  };
  static Limit limit_of(int64_t list_max_listpack_size);
  // Implements DEBUG QUICKLIST-PACKED-THRESHOLD, for tests. In lists created from now on, an
  // element of at least this size gets its own node. Any thread may call it.
  static void set_packed_threshold(uint32_t bytes) {
    packed_threshold_.store(bytes, std::memory_order_relaxed);
  }

  List(CollectionHeap& heap, Limit limit)
      : CompressibleCollection(heap, sizeof(List)), limit_(limit) {}
  ~List() override { ASSERT(head_ == nullptr); }

  size_t elements() const override { return elements_; }
  bool free_some(size_t elements) override;
  Collection* copy(CollectionHeap& to) const override;

  // -- The name that OBJECT ENCODING reports. As in Redis, a list is a `listpack` until it outgrows
  // one node. It is then a `quicklist` until it fits half a node.
  bool is_listpack() const { return is_listpack_; }
  // Updates the reported encoding before `elements` elements with `text_bytes` bytes in total are
  // added.
  void about_to_grow(const Limit& limit, size_t text_bytes, size_t elements) {
    if (is_listpack_) is_listpack_ = fits_listpack(limit, text_bytes, elements);
  }
  // Updates the reported encoding after a removal. REQUIRES: the list is not empty.
  void has_shrunk(const Limit& limit);
  // Sets the reported encoding of a list that was built in one go.
  void choose_encoding(const Limit& limit) {
    is_listpack_ = head_ == tail_ && fits_one_node(limit);
  }

  // A position in the list. `at` is the offset of an element in the node's listpack, or that
  // listpack's end(). Any change of the list invalidates it.
  struct Location {
    ListNode* node;
    size_t at;
  };
  Location find(size_t index) const;  // REQUIRES: index < elements()
  // Returns the node of element number `*index`, and sets `*index` to its position in that node.
  ListNode* find_node(size_t* index) const;
  size_t nodes() const { return nodes_; }
  ListNode* first() const { return head_; }
  ListNode* last() const { return tail_; }
  ListNode* next(ListNode* node) const;  // returns nullptr after the last node
  ListNode* previous(ListNode* node) const;

  // -- Changes. Added data must not point into this list. Once the last element is removed, only
  // the destructor may be called.
  void adopt(listpack::View pack);  // appends a copy of the listpack as one new node
  // Returns true if adopt() may take this listpack as a node. As in Redis, the limit does not count
  // the node's header here.
  bool fits_a_node(listpack::View pack) const {
    return pack.bytes() <= limit_.bytes && pack.count() <= limit_.elements && pack.count() > 0 &&
           (pack.count() == 1 || !listpack::has_ambiguous_entry(pack.pack()));
  }
  void push(ListEnd end, const listpack::Element& element);
  // Inserts the element before `location`.
  void insert(Location location, const listpack::Element& element);
  void replace(Location location, const listpack::Element& element);
  void pop(ListEnd end, size_t count);  // REQUIRES: count <= elements()
  // Removes up to `limit` elements equal to `element`, starting at the end `from`. Returns how many
  // it removed.
  size_t erase_equal(const listpack::Element& element, ListEnd from, size_t limit);

 private:
  friend struct NodeStorage;

  ListNode* new_node(size_t pack_bytes);
  void resize_block(ListNode*& node, size_t block_bytes);
  void fit_block(ListNode*& node);
  void relink(const ListNode* old, ListNode* node);
  void free_node(ListNode* node);
  void link_before(ListNode* node, ListNode* location);
  void unlink(ListNode* node);
  void drop(ListNode* node);
  bool inner(const ListNode* node) const { return node != head_ && node != tail_; }
  ListNode* end_node(ListEnd end) const { return end == ListEnd::kFront ? head_ : tail_; }
  ListNode* inward(ListNode* node, ListEnd from) const {
    return from == ListEnd::kFront ? next(node) : previous(node);
  }

  bool fits_listpack(const Limit& limit, size_t more_bytes, size_t more_elements) const;
  bool fits_one_node(const Limit& limit) const;

  size_t pack_bytes_max() const { return limit_.bytes - sizeof(ListNode); }
  // The longer ambiguous entries exceed every limit of a node.
  static bool may_be_ambiguous(size_t bytes) { return bytes == listpack::kAmbiguousEntryBytesMin; }
  bool fits(const ListNode* node, size_t bytes, size_t elements = 1) const {
    return node->pack_bytes() + bytes <= pack_bytes_max() &&
           node->elements() + elements <= limit_.elements && !may_be_ambiguous(bytes) &&
           !may_be_ambiguous(node->pack_bytes() - listpack::kEmptyBytes);
  }
  ListNode* node_with_room(ListEnd end, size_t bytes);
  size_t room_for_new(size_t bytes) const;
  template <typename Source>
  void splice(ListNode*& node, size_t at, size_t removed, const Source& source);
  ListNode* split(ListNode* node, size_t at);
  void insert_into_plain(Location location, const listpack::Element& element);
  void replace_in_plain(Location location, const listpack::Element& element);
  void pop_some(ListEnd end, size_t count);
  size_t pop_nodes(ListEnd end, size_t count);
  void merge_into_previous(ListNode* node);
  size_t erase_in_node(ListNode* node, const listpack::Element& element, ListEnd from,
                       size_t limit);

  // -- defined in list_compression.cc
  ListNode* compress(ListNode* node, Effort effort);
  ListNode* expand(ListNode* node);
  ListNode* move_node(ListNode* old, std::span<char> block, ListNode::Form form);
  ListNode* close(ListNode* node);
  bool is_near_end(ListNode* node) const;
  size_t plain_nodes() const { return nodes_ - compressed_blocks(); }
  void compress_behind(ListEnd end);
  void expand_at(ListEnd end, size_t plain_nodes_max);
  ListNode* anchor_before(ListNode* node) const;
  void close_edit(ListNode* anchor);
  void rewind_repacking() override { next_to_repack_ = head_; }
  Repacked repack_next(bool may_grow) override;

  ListNode* head_ = nullptr;
  ListNode* tail_ = nullptr;  // equals head_ if there is only one node
  NodeTree tree_;             // the nodes between head_ and tail_
  ListNode* next_to_repack_ = nullptr;
  size_t elements_ = 0;
  const Limit limit_;
  uint32_t nodes_ = 0;
  bool is_listpack_ = true;
  static inline std::atomic<uint32_t> packed_threshold_{UINT32_MAX};
};

}  // namespace cobnut
