#include "types/list/list_value.h"

#include <algorithm>

#include "types/listpack/edit.h"
#include "types/listpack/entry_blob.h"

namespace cobnut {

using listpack::Element;
using listpack::EntryBlob;

namespace {

// Texts on their way into a pack: encoded twice, which costs less than to keep them.
class Texts {
 public:
  Texts(std::span<const Bytes> texts, bool reversed) : texts_(texts), reversed_(reversed) {}
  size_t bytes() const {
    size_t bytes = 0;
    for (Bytes text : texts_) bytes += Element(text).bytes();
    return bytes;
  }
  size_t count() const { return texts_.size(); }
  char* write(char* to) const {
    const size_t count = texts_.size();
    for (size_t i = 0; i < count; i++)
      to = Element(texts_[reversed_ ? count - 1 - i : i]).write(to);
    return to;
  }

 private:
  std::span<const Bytes> texts_;
  bool reversed_;
};

}  // namespace

size_t list_size(const Entry* list) {
  if (list == nullptr) return 0;
  const Collection* collection = list->collection();
  return collection != nullptr ? collection->elements() : listpack::View(list->bytes()).count();
}

Encoding list_encoding(const Entry& list) {
  const auto* large = static_cast<const List*>(list.collection());
  return large == nullptr || large->is_listpack() ? Encoding::kListpack : Encoding::kQuicklist;
}

ListCursor::ListCursor(const Entry& list, size_t index)
    : list_(static_cast<List*>(list.collection())),
      view_(list_ != nullptr ? Bytes() : list.bytes()),
      at_(listpack::kNone) {
  if (list_ != nullptr) {
    node_ = list_->find_node(&index);
    view_ = node_->read(lease_);
  }
  at_ = view_.at(static_cast<int64_t>(index));
  DEBUG_ASSERT(!done());
}

bool ListValue::promote() {
  auto* list = new List(keyspace_.heap(), limit_);
  list->set_plain_depth(keyspace_.plain_depths(db_, key_.bytes).list);
  if (!blob().empty()) list->adopt(blob());
  const Value value{.type = Type::kList, .encoding = Encoding::kQuicklist, .collection = list};
  if (keyspace_.reform(db_, key_, found_, value) == WriteResult::kOk) return true;
  keyspace_.heap().discard(list);
  return false;
}

// Whether a blob that grows by this remains one. A missing key counts as an empty blob.
bool ListValue::room_in_blob(size_t bytes, size_t elements) const {
  const size_t bytes_max = std::min<size_t>(kListBlobBytesMax, limit_.bytes - sizeof(ListNode));
  return (found_ ? blob().bytes() : listpack::kEmptyBytes) + bytes <= bytes_max &&
         (found_ ? blob().count() : 0) + elements <= limit_.elements;
}

void ListValue::about_to_add(Bytes text) {
  if (found_->collection() == nullptr) {
    const listpack::View pack = blob();
    const bool fits = pack.bytes() + text.size() <= limit_.bytes && pack.count() < limit_.elements;
    if (fits || !promote()) return;
  }
  list()->about_to_grow(limit_, text.size(), 1);
}

bool ListValue::push(ListEnd end, std::span<const Bytes> texts) {
  if (!found_ || found_->collection() == nullptr) {
    EntryBlob storage(keyspace_, db_, key_, found_, Type::kList, Encoding::kListpack);
    const Texts source(texts, end == ListEnd::kFront);
    const bool absent = !found_;
    if (room_in_blob(source.bytes(), texts.size())) {
      if (absent) return listpack::create(storage, source);
      return end == ListEnd::kFront ? listpack::prepend(storage, source)
                                    : listpack::append(storage, source);
    }
    if (absent && !listpack::create(storage, listpack::Nothing())) return false;
    if (!promote()) {
      if (absent) keyspace_.remove(db_, key_, found_, Event::kNone);
      return false;
    }
  }
  List* large = list();
  if (large->is_listpack()) {
    size_t bytes = 0;
    for (Bytes text : texts) bytes += text.size();
    large->about_to_grow(limit_, bytes, texts.size());
  }
  for (Bytes text : texts) large->push(end, Element(text));
  return true;
}

bool ListValue::insert(const ListCursor& location, Bytes text, bool behind) {
  const Element element(text);
  const size_t at = behind ? location.view_.next(location.at_) : location.at_;
  ListNode* node = location.node_;
  if (found_->collection() == nullptr) {
    if (room_in_blob(element.bytes())) {
      EntryBlob storage(keyspace_, db_, key_, found_, Type::kList, Encoding::kListpack);
      return listpack::insert(storage, at, element);
    }
    if (!promote()) return false;
    node = list()->first();  // its pack is what the blob was
  }
  list()->insert({node, at}, element);
  return true;
}

bool ListValue::replace(const ListCursor& location, Bytes text) {
  const Element element(text);
  ListNode* node = location.node_;
  if (found_->collection() == nullptr) {
    if (room_in_blob(element.bytes())) {  // conservative, since it ignores the replaced bytes
      EntryBlob storage(keyspace_, db_, key_, found_, Type::kList, Encoding::kListpack);
      return listpack::replace(storage, location.at_, element);
    }
    if (!promote()) return false;
    node = list()->first();
  }
  list()->replace({node, location.at_}, element);
  list()->has_shrunk(limit_);
  return true;
}

void ListValue::pop(ListEnd end, size_t count) {
  if (found_->collection() != nullptr) {
    if (count > 0) list()->pop(end, count);
    if (size() > 0) list()->has_shrunk(limit_);
    return;
  }
  if (count == 0) return;
  EntryBlob storage(keyspace_, db_, key_, found_, Type::kList, Encoding::kListpack);
  const listpack::View pack = blob();
  listpack::erase(storage,
                  end == ListEnd::kFront ? pack.first() : pack.at(-static_cast<int64_t>(count)),
                  count);
}

bool ListValue::rotate(ListEnd from, ListEnd to, Bytes text) {
  if (found_->collection() == nullptr) {
    pop(from, 1);
    return push(to, {&text, 1});
  }
  List* const large = list();  // must not become empty
  large->push(to, Element(text));
  large->pop(from, 1);
  large->is_listpack() ? large->about_to_grow(limit_, 0, 0) : large->has_shrunk(limit_);
  return true;
}

size_t ListValue::erase_equal(Bytes text, ListEnd from, size_t limit) {
  const Element element(text);
  if (found_->collection() != nullptr) {
    const size_t erased = list()->erase_equal(element, from, limit);
    if (erased > 0 && size() > 0) list()->has_shrunk(limit_);
    return erased;
  }
  EntryBlob storage(keyspace_, db_, key_, found_, Type::kList, Encoding::kListpack);
  return listpack::erase_equal(storage, element, from == ListEnd::kFront, limit);
}

void ListValue::committed(Event event) {
  keyspace_.committed(db_, key_, event);
  if (size() == 0) keyspace_.remove(db_, key_, found_, Event::kDel);
}

}  // namespace cobnut
