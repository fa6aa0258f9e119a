// The interface through which commands read and change a list. It hides whether the list is a
// listpack inside its keyspace entry (a blob) or a List. These objects live for one command.
// Owner: the thread that holds the shard.
#pragma once

#include <span>

#include "keyspace/keyspace.h"
#include "types/list/list.h"

namespace cobnut {

// A list up to this size is stored as a blob inside its keyspace entry. Redis has no such encoding.
constexpr size_t kListBlobBytesMax = kInlineValueMax;

// An iterator over the elements of a list. Any change of the list invalidates it. A value is valid
// only until the cursor moves or is destroyed (Z8).
class ListCursor {
 public:
  ListCursor(const Entry& list, size_t index);  // REQUIRES: `index` is in range

  bool done() const { return at_ == listpack::kNone; }
  listpack::Value value() const { return view_.get(at_); }
  bool equal(const listpack::Element& element) const { return view_.equal(at_, element); }
  void next() {
    at_ = view_.next(at_);
    if (at_ == view_.end()) [[unlikely]]
      enter(list_ != nullptr ? list_->next(node_) : nullptr, ListEnd::kFront);
  }
  void previous() {
    at_ = view_.previous(at_);
    if (at_ == listpack::kNone) [[unlikely]]
      enter(list_ != nullptr ? list_->previous(node_) : nullptr, ListEnd::kBack);
  }
  // Calls visit(value) for `count` elements, starting at the cursor. REQUIRES: that many remain.
  template <typename Visit>
  void visit_forward(size_t count, const Visit& visit) {
    for (;;) {
      const listpack::View view = view_;  // Local copies can stay in registers.
      size_t at = at_;
      for (const size_t end = view.end(); count > 0 && at != end; count--) visit(view.read(&at));
      at_ = at;
      if (count == 0) return;
      enter(list_->next(node_), ListEnd::kFront);
    }
  }

 private:
  friend class ListValue;
  void enter(ListNode* node, ListEnd end) {
    node_ = node;
    at_ = listpack::kNone;
    if (node == nullptr) return;
    view_ = node->read(lease_);
    at_ = end == ListEnd::kFront ? view_.first() : view_.last();
  }

  const List* list_;  // nullptr if the list is a blob
  ListNode* node_ = nullptr;
  listpack::View view_;
  size_t at_;
  compression::BlockLease lease_;
};

size_t list_size(const Entry* list);        // returns 0 for nullptr
Encoding list_encoding(const Entry& list);  // returns what OBJECT ENCODING reports

class ListValue {
 public:
  // `found` holds a list, or is empty if the key is missing. In that case the first push creates
  // it.
  ListValue(Keyspace& keyspace, int db, const Key& key, Found found, List::Limit limit)
      : keyspace_(keyspace), key_(key), found_(found), limit_(limit), db_(db) {}

  const Key& key() const { return key_; }
  size_t size() const { return list_size(found_.entry); }
  ListCursor at(size_t index) const { return {*found_.entry, index}; }
  ListCursor end(ListEnd end) const { return at(end == ListEnd::kFront ? 0 : size() - 1); }

  // push(), insert() and replace() return false, and change nothing, if memory runs out. The texts
  // must not point into the list itself. push() pushes its texts one by one, in order.
  [[nodiscard]] bool push(ListEnd end, std::span<const Bytes> texts);
  [[nodiscard]] bool insert(const ListCursor& location, Bytes text, bool behind);
  [[nodiscard]] bool replace(const ListCursor& location, Bytes text);
  void pop(ListEnd end, size_t count);  // REQUIRES: count <= size()
  // Moves the element at the end `from`, whose value is `text`, to the end `to` of the same list.
  // As in Redis, the pop counts as coming before the push, so a full listpack remains a listpack.
  [[nodiscard]] bool rotate(ListEnd from, ListEnd to, Bytes text);
  size_t erase_equal(Bytes text, ListEnd from, size_t limit);
  // Updates the encoding for the new element of LSET or LINSERT. Redis does that before it looks
  // for the element's position.
  void about_to_add(Bytes text);
  // Ends a change. It announces the event, and removes the key if the list is empty.
  void committed(Event event);

 private:
  List* list() const { return static_cast<List*>(found_->collection()); }
  listpack::View blob() const { return listpack::View(found_->bytes()); }
  bool promote();
  bool room_in_blob(size_t bytes, size_t elements = 1) const;

  Keyspace& keyspace_;
  const Key key_;
  Found found_;
  const List::Limit limit_;
  const int db_;
};

}  // namespace cobnut
