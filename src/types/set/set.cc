#include "types/set/set.h"

#include <algorithm>
#include <cstring>

#include "base/numbers.h"
#include "base/random.h"
#include "types/listpack/edit.h"
#include "types/listpack/entry_blob.h"
#include "types/member_expiry/live_sampler.h"
#include "types/member_expiry/settled.h"

namespace cobnut {
namespace {

using Form = SetContent::Form;
using listpack::Element;

constexpr size_t kIntsetMax = size_t{1} << 30;  // integers, as Redis limits the option

Element element_of(const SetText& text) {
  return text.is_integer ? Element(text.integer) : Element(text.bytes);
}

// An intset takes integers only, and knows them only when they are marked.
SetText typed(const SetText& member) {
  return member.is_integer ? member : SetText::parse(member.bytes);
}

bool fits_listpack(const SetText& member, const SetLimits& limits) {
  char digits[kIntTextMax];
  return member.text(digits).size() <= limits.listpack_text_bytes;
}

size_t entries_max(Form form, const SetLimits& limits) {
  if (form == Form::kTable) return SIZE_MAX;
  return form == Form::kIntset ? limits.intset_entries : limits.listpack_entries;
}

// The length of the longest integer as text. They are in order, so it is at one of the ends.
size_t longest_text(const intset::IntsetView& integers) {
  if (integers.count() == 0) return 0;
  char digits[kIntTextMax];
  return std::max(format_int(integers.at(0), digits),
                  format_int(integers.at(integers.count() - 1), digits));
}

bool is_in_listpack(const char* pack, const Element& element) {
  const listpack::View view(pack);
  return view.find(element, view.first(), 0) != listpack::kNone;
}

// These two return nullopt if the member needs another form.
template <listpack::Storage S>
std::optional<SetEdit::Add> add_to_intset(S& storage, const SetText& text,
                                          const SetLimits& limits) {
  const SetText member = typed(text);
  if (!member.is_integer) return std::nullopt;
  const intset::IntsetView view(storage.data());
  const intset::SearchResult location = view.find(member.integer);
  if (location.found) return SetEdit::Add::kPresent;
  if (view.count() >= std::min(limits.intset_entries, kIntsetMax)) return std::nullopt;
  return insert(storage, location, member.integer) ? SetEdit::Add::kAdded : SetEdit::Add::kNoMemory;
}

// is_new(element) says whether a listpack lacks the member.
template <listpack::Storage S, typename IsNew>
std::optional<SetEdit::Add> add_to_pack(S& storage, Form form, const SetText& member,
                                        const SetLimits& limits, const IsNew& is_new) {
  if (form == Form::kIntset) return add_to_intset(storage, member, limits);
  const listpack::View view(storage.data());
  const Element element = element_of(member);
  if (!is_new(element)) return SetEdit::Add::kPresent;
  if (!fits_listpack(member, limits) || view.count() >= limits.listpack_entries ||
      view.bytes() + element.bytes() > listpack::kBytesMax)
    return std::nullopt;
  return append(storage, element) ? SetEdit::Add::kAdded : SetEdit::Add::kNoMemory;
}

template <listpack::Storage S>
bool erase_from_pack(S& storage, Form form, const SetText& text) {
  if (form == Form::kIntset) {
    const SetText member = typed(text);
    if (!member.is_integer) return false;
    const intset::SearchResult location = intset::IntsetView(storage.data()).find(member.integer);
    if (location.found) intset::erase(storage, location.index);
    return location.found;
  }
  const listpack::View view(storage.data());
  const size_t at = view.find(element_of(text), view.first(), 0);
  if (at == listpack::kNone) return false;
  listpack::erase(storage, at, 1);
  return true;
}

// REQUIRES: the set is an intset or a listpack.
Form pack_form(const Entry& entry) {
  return entry.encoding() == Encoding::kIntset ? Form::kIntset : Form::kListpack;
}

Encoding encoding_of(Form form) {
  if (form == Form::kIntset) return Encoding::kIntset;
  return form == Form::kListpack ? Encoding::kListpack : Encoding::kHashtable;
}

SetContent content_of(const Entry& entry) {
  if (const Collection* collection = entry.collection())
    return {.form = Form::kTable, .table = static_cast<const MemberTable*>(collection)};
  return {.form = pack_form(entry), .pack = entry.bytes().data()};
}

size_t pack_size(const SetContent& content) {
  return content.form == Form::kIntset ? intset::IntsetView(content.pack).count()
                                       : listpack::View(content.pack).count();
}

// Draws one of the pack's `count` members. Sets `*at` to its index or offset, as in SetEdit::Drawn.
SetMember draw_from_pack(const SetContent& content, size_t count, size_t* at) {
  *at = fast_random() % count;
  if (content.form == Form::kIntset) {
    const int64_t integer = intset::IntsetView(content.pack).at(static_cast<uint32_t>(*at));
    return {{.integer = integer, .is_integer = true}};
  }
  const listpack::View view(content.pack);
  *at = view.at(static_cast<int64_t>(*at));
  return {view.get(*at)};
}

}  // namespace

// -- SetView

SetView::SetView(const Entry& entry, int64_t now_ms)
    : content_(content_of(entry)), now_ms_(now_ms) {}

size_t SetView::size() const {
  return content_.table != nullptr ? content_.table->elements() : pack_size(content_);
}

size_t SetView::living() const {
  return content_.table != nullptr ? content_.table->living(now_ms_) : pack_size(content_);
}

bool SetView::contains(const SetText& member) const {
  if (content_.form == Form::kListpack) return is_in_listpack(content_.pack, element_of(member));
  if (content_.form == Form::kIntset) {
    const SetText integer = typed(member);
    return integer.is_integer && intset::IntsetView(content_.pack).find(integer.integer).found;
  }
  char digits[kIntTextMax];
  const MemberLocation location = content_.table->find(member.text(digits));
  return location && location.deadline_ms() >= now_ms_;
}

std::optional<int64_t> SetView::deadline_ms(Bytes member) const {
  if (content_.table == nullptr) {
    if (!contains(member)) return std::nullopt;
    return kNoDeadline;
  }
  const MemberLocation location = content_.table->find(member);
  if (!location || location.deadline_ms() < now_ms_) return std::nullopt;
  return location.deadline_ms();
}

std::optional<SetMember> SetView::random() const {
  return LiveSampler<SetView, SetMember>(*this).next();
}

std::optional<SetMember> SetView::try_random() const {
  size_t at = 0;
  if (content_.table == nullptr) return draw_from_pack(content_, pack_size(content_), &at);
  const MemberLocation location = content_.table->try_random_living(now_ms_);
  if (!location) return std::nullopt;
  return member_of(*location);
}

// -- SetBuffer

bool SetBuffer::resize(size_t bytes) {
  if (bytes > capacity_) {
    const size_t capacity = std::max(bytes, capacity_ * 2);
    auto grown = std::make_unique<char[]>(capacity);
    memcpy(grown.get(), data(), size_);
    grown_ = std::move(grown);
    capacity_ = capacity;
  }
  size_ = bytes;
  return true;
}

// -- SetBuilder

SetBuilder::~SetBuilder() {
  if (table_ != nullptr) heap_.discard(table_);
}

// Chooses the form for the first member.
bool SetBuilder::start(const SetText& member) {
  started_ = true;
  if (expected_ <= limits_.intset_entries && typed(member).is_integer) {
    ASSERT(intset::create(buffer_));
  } else if (expected_ <= limits_.listpack_entries && fits_listpack(member, limits_)) {
    form_ = Form::kListpack;
    ASSERT(listpack::create(buffer_, element_of(member)));
    return true;
  } else {
    form_ = Form::kTable;
    table_ = new MemberTable(heap_, MemberTable::Values::kNone);
  }
  return add(member);
}

bool SetBuilder::add(const SetText& member) {
  if (!started_) return start(member);
  if (form_ != Form::kTable) {
    const auto is_new = [&](const Element& element) { return is_new_in_listpack(member, element); };
    if (const auto done = add_to_pack(buffer_, form_, member, limits_, is_new))
      return done == SetEdit::Add::kAdded;
    grow(member);
    return add(member);
  }
  char digits[kIntTextMax];
  return add(member.text(digits), kNoDeadline);
}

bool SetBuilder::add(Bytes member, int64_t deadline_ms) {
  make_table();
  const MemberLocation location = table_->find(member);
  if (!location) table_->insert(location, member, {}, deadline_ms);
  return !location;
}

// A new member enters the index. So the caller must append it, or give up the listpack.
bool SetBuilder::is_new_in_listpack(const SetText& member, const Element& element) {
  constexpr size_t kUnindexedMax = 24;  // members: so few are searched about as fast as hashed
  const listpack::View pack(buffer_.data());
  char digits[kIntTextMax];
  if (!index_) {
    if (pack.count() <= kUnindexedMax || pack.count() >= limits_.listpack_entries)
      return !is_in_listpack(buffer_.data(), element);
    index_ = std::make_unique<listpack::EntrySet>(4 * kUnindexedMax);
    for (size_t at = pack.first(); at != pack.end(); at = pack.next(at))
      index_->add(pack.get(at).text(digits), static_cast<uint32_t>(at),
                  [](uint32_t) { return false; });
  }
  return index_->add(member.text(digits), static_cast<uint32_t>(pack.end()),
                     [&](uint32_t at) { return pack.equal(at, element); });
}

// The next form, which has room for the member.
void SetBuilder::grow(const SetText& member) {
  // As in Redis, an intset that outgrows its limit becomes a table, and not a listpack.
  const bool to_listpack =
      form_ == Form::kIntset && !typed(member).is_integer && size() < limits_.listpack_entries &&
      longest_text(intset::IntsetView(buffer_.data())) <= limits_.listpack_text_bytes &&
      fits_listpack(member, limits_);
  if (!to_listpack) {
    make_table();
    return;
  }
  SetBuffer pack;
  ASSERT(listpack::create(pack, listpack::Nothing()));
  view().for_each([&](const SetMember& each) { ASSERT(append(pack, element_of(each))); });
  form_ = Form::kListpack;
  const listpack::View made(pack.data());
  ASSERT(listpack::create(buffer_, made.all()));
}

MemberTable& SetBuilder::make_table() {
  if (form_ == Form::kTable) return *table_;
  auto* table = new MemberTable(heap_, MemberTable::Values::kNone);
  if (started_) {
    view().for_each([&](const SetMember& each) {
      char digits[kIntTextMax];
      const Bytes text = each.text(digits);
      table->insert(table->find(text), text);
    });
  }
  started_ = true;
  form_ = Form::kTable;
  table_ = table;
  return *table_;
}

void SetBuilder::copy_pack(const SetContent& pack) {
  DEBUG_ASSERT(!started_ && pack.form != Form::kTable);
  started_ = true;
  form_ = pack.form;
  const Bytes bytes = form_ == Form::kIntset ? intset::IntsetView(pack.pack).all()
                                             : listpack::View(pack.pack).pack();
  ASSERT(buffer_.resize(bytes.size()));
  memcpy(buffer_.data(), bytes.data(), bytes.size());
}

// The table is the keyspace's now.
void SetBuilder::clear() {
  table_ = nullptr;
  index_.reset();
  started_ = false;
  form_ = Form::kIntset;
}

size_t SetBuilder::size() const { return started_ ? view().size() : 0; }

Value SetBuilder::value() const {
  Value value{.type = Type::kSet, .encoding = encoding_of(form_), .collection = table_};
  if (form_ == Form::kIntset) value.bytes = intset::IntsetView(buffer_.data()).all();
  if (form_ == Form::kListpack) value.bytes = listpack::View(buffer_.data()).pack();
  return value;
}

WriteResult SetBuilder::put(Keyspace& keyspace, int db, const Key& key, Found found, Event event) {
  const WriteResult done = keyspace.put(db, key, found, value(), kNoExpiry, event);
  if (done == WriteResult::kOk) clear();
  return done;
}

WriteResult SetBuilder::reform(Keyspace& keyspace, int db, const Key& key, Found& found) {
  const WriteResult done = keyspace.reform(db, key, found, value());
  if (done == WriteResult::kOk) clear();
  return done;
}

Value SetBuilder::take(std::string* bytes) {
  Value taken = value();
  *bytes = taken.bytes;
  taken.bytes = *bytes;
  clear();
  return taken;
}

// -- SetEdit

SetEdit::SetEdit(Keyspace& keyspace, int db, const Key& key, Found found, const SetLimits& limits)
    : keyspace_(keyspace),
      key_(key),
      found_(found),
      table_(static_cast<MemberTable*>(found->collection())),
      limits_(limits),
      db_(db) {}

SetEdit::Add SetEdit::add_in_table(Bytes member) {
  const MemberLocation location = table_->find(member);
  if (!location) {
    table_->insert(location, member);
    return Add::kAdded;
  }
  if (location.deadline_ms() >= keyspace_.now_ms()) return Add::kPresent;
  table_->set_deadline(location, kNoDeadline);  // it had expired: a new one of the same name
  return Add::kAdded;
}

SetEdit::Add SetEdit::add(Bytes member) {
  if (table_ != nullptr) return add_in_table(member);
  const SetText text = set_text(member);
  const Encoding encoding = found_->encoding();
  listpack::EntryBlob blob(keyspace_, db_, key_, found_, Type::kSet, encoding);
  const auto is_new = [&](const Element& element) { return !is_in_listpack(blob.data(), element); };
  if (const auto done = add_to_pack(blob, pack_form(*found_.entry), text, limits_, is_new))
    return *done;
  SetBuilder grown(keyspace_.heap(), limits_);
  grown.copy_pack(view().content());
  ASSERT(grown.add(text));
  return reform(grown) ? Add::kAdded : Add::kNoMemory;
}

void SetEdit::expect(size_t members) {
  if (table_ != nullptr || members <= entries_max(pack_form(*found_.entry), limits_)) return;
  static_cast<void>(promote());  // without memory it stays a pack
}

bool SetEdit::promote() {
  SetBuilder table(keyspace_.heap(), limits_);
  table.copy_pack(view().content());
  table.make_table();
  return reform(table);
}

bool SetEdit::reform(SetBuilder& builder) {
  if (builder.reform(keyspace_, db_, key_, found_) != WriteResult::kOk) return false;
  table_ = static_cast<MemberTable*>(found_->collection());
  return true;
}

void SetEdit::keep_only(SetBuilder& kept) {
  if (reform(kept)) {
    armed_ = table_ != nullptr && table_->elements_with_deadline() > 0;
    return;
  }
  // Without memory for another entry the old set is made small.
  while (view().size() > kept.size()) {
    const std::optional<Drawn> drawn = draw();
    if (!kept.view().contains(drawn->member)) erase(*drawn);
  }
}

bool SetEdit::erase(Bytes member) {
  if (table_ == nullptr) {
    listpack::EntryBlob blob(keyspace_, db_, key_, found_, Type::kSet, found_->encoding());
    return erase_from_pack(blob, pack_form(*found_.entry), set_text(member));
  }
  const MemberLocation location = table_->find(member);
  if (!location || location.deadline_ms() < keyspace_.now_ms()) return false;
  table_->erase(location);
  return true;
}

std::optional<SetEdit::Drawn> SetEdit::draw() const {
  Drawn drawn;
  if (table_ != nullptr) {
    drawn.location = table_->random_living(keyspace_.now_ms());
    if (!drawn.location) return std::nullopt;
    const TableMember element = *drawn.location;
    drawn.member = {set_text(element.key), element.deadline_ms};
    return drawn;
  }
  const SetContent content = content_of(*found_.entry);
  const size_t count = pack_size(content);
  if (count == 0) return std::nullopt;
  drawn.member = draw_from_pack(content, count, &drawn.at);
  return drawn;
}

void SetEdit::erase(const Drawn& drawn) {
  if (table_ != nullptr) return table_->erase(drawn.location);
  listpack::EntryBlob blob(keyspace_, db_, key_, found_, Type::kSet, found_->encoding());
  if (found_->encoding() == Encoding::kIntset) {
    intset::erase(blob, static_cast<uint32_t>(drawn.at));
  } else {
    listpack::erase(blob, drawn.at, 1);
  }
}

bool SetEdit::set_deadline(Bytes member, int64_t deadline_ms) {
  if (table_ == nullptr) {
    if (deadline_ms == kNoDeadline) return true;
    if (!promote()) return false;
  }
  const MemberLocation location = table_->find(member);
  ASSERT(location && location.deadline_ms() >= keyspace_.now_ms());
  table_->set_deadline(location, deadline_ms);
  armed_ |= deadline_ms != kNoDeadline;
  return true;
}

bool SetEdit::committed(Event event) {
  keyspace_.committed(db_, key_, event);
  return settled(keyspace_, db_, key_, found_, view().size() == 0, armed_);
}

}  // namespace cobnut
