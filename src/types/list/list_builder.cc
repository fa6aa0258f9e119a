#include "types/list/list_builder.h"

#include "types/list/list_value.h"

namespace cobnut {

ListBuilder::~ListBuilder() {
  if (list_ != nullptr) heap_.discard(list_);
}

List& ListBuilder::list() {
  if (list_ != nullptr) return *list_;
  list_ = new List(heap_, limit_);
  list_->set_plain_depth(plain_depth_);
  list_->set_loading(true);
  return *list_;
}

bool ListBuilder::add(const listpack::Element& element) {
  if (element.bytes() > listpack::kBytesMax - listpack::kEmptyBytes) return false;
  list().push(ListEnd::kBack, element);
  return true;
}

bool ListBuilder::add_pack(listpack::View pack) {
  if (!list().fits_a_node(pack)) return false;
  list_->adopt(pack);
  return true;
}

Value ListBuilder::take(std::string* bytes) {
  list_->set_loading(false);
  list_->choose_encoding(limit_);
  Value value = {.type = Type::kList, .encoding = Encoding::kQuicklist, .collection = list_};
  const listpack::View pack = list_->first()->view();
  if (list_->first() == list_->last() && pack.bytes() <= kListBlobBytesMax &&
      pack.bytes() + sizeof(ListNode) <= limit_.bytes) {
    *bytes = pack.pack();
    heap_.discard(list_);
    value = {.type = Type::kList, .encoding = Encoding::kListpack, .bytes = *bytes};
  }
  list_ = nullptr;
  return value;
}

WriteResult ListBuilder::put(Keyspace& keyspace, int db, const Key& key, Found found, Event event) {
  std::string bytes;
  const Value value = take(&bytes);
  const WriteResult done = keyspace.put(db, key, found, value, kNoExpiry, event);
  if (done != WriteResult::kOk && value.collection != nullptr) heap_.discard(value.collection);
  return done;
}

}  // namespace cobnut
