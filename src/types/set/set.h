// Sets. A set has one of three forms:
//
//   intset       for integers only (intset.h); in the entry of the key
//   listpack     for a few short strings; in the entry of the key
//   MemberTable  for all others, and as soon as a member has a deadline
//
// Redis's options say when a set leaves a form; it never goes back to a smaller one. Commands read
// a set through SetView, change it through SetEdit, and build a new one with SetBuilder. None of
// these shows the form.
//
// A member that has expired is not found any more, but its bytes stay until the keyspace removes
// it. Only size() still counts it.
//
// Owner: the thread that holds the shard. Views are void after the next change of the keyspace.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "base/random.h"
#include "keyspace/keyspace.h"
#include "types/listpack/entry_set.h"
#include "types/listpack/listpack.h"
#include "types/member_table/member_table.h"
#include "types/set/intset.h"

namespace cobnut {

// A member as it is read; text() and listpack::reply_bulk() take it. A number may come as an
// integer (from an intset or a listpack) or as text (from a MemberTable or a request). All
// functions here take both.
using SetText = listpack::Value;
inline SetText set_text(Bytes text) {
  SetText value;
  value.bytes = text;
  return value;
}
struct SetMember : SetText {
  int64_t deadline_ms = kNoDeadline;  // Unix ms
};

// Where the members are: one of the three forms.
struct SetContent {
  enum class Form : uint8_t { kIntset, kListpack, kTable };
  Form form = Form::kIntset;
  const char* pack = nullptr;
  const MemberTable* table = nullptr;
};

class SetView {
 public:
  // `entry` holds a set.
  SetView(const Entry& entry, int64_t now_ms);
  SetView(const SetContent& content, int64_t now_ms) : content_(content), now_ms_(now_ms) {}

  size_t size() const;    // SCARD: it includes expired members
  size_t living() const;  // without them; O(n) when some have expired
  bool contains(const SetText& member) const;
  bool contains(Bytes member) const { return contains(set_text(member)); }
  // kNoDeadline: it has none. Nothing: there is no such member.
  std::optional<int64_t> deadline_ms(Bytes member) const;
  const SetContent& content() const { return content_; }

  template <typename Visit>  // (const SetMember&), all members that have not expired
  void for_each(const Visit& visit) const {
    SetMember member;
    switch (content_.form) {
      case SetContent::Form::kIntset: {
        const intset::IntsetView view(content_.pack);
        member.is_integer = true;
        for (uint32_t i = 0; i < view.count(); i++) {
          member.integer = view.at(i);
          visit(member);
        }
        return;
      }
      case SetContent::Form::kListpack: {
        const listpack::View view(content_.pack);
        for (size_t at = view.first(); at != view.end();) {
          static_cast<SetText&>(member) = view.read(&at);
          visit(member);
        }
        return;
      }
      case SetContent::Form::kTable:
        content_.table->for_each([&](const TableMember& element) {
          if (element.deadline_ms >= now_ms_) visit(member_of(element));
        });
    }
  }
  // SCAN: about `count` members from the cursor on; returns the next one. A pack is visited whole,
  // whatever the cursor.
  template <typename Visit>
  uint64_t scan(uint64_t cursor, size_t count, const Visit& visit) const {
    if (content_.table == nullptr) {
      for_each(visit);
      return 0;
    }
    return content_.table->scan(cursor, count, [&](const TableMember& element) {
      if (element.deadline_ms >= now_ms_) visit(member_of(element));
    });
  }
  // As for_each(), until `visit` returns false: what is asked of a table doubles each time.
  template <typename Visit>
  void visit_while(const Visit& visit) const {
    bool more = true;
    uint64_t cursor = 0;
    size_t count = 16;
    do {
      cursor = scan(cursor, count, [&](const SetMember& member) { more = more && visit(member); });
      count *= 2;
    } while (more && cursor != 0);
  }
  // One at random, each with the same probability. Nothing: all have expired, or, for the second,
  // nearly all (types/member_expiry/live_sampler.h).
  std::optional<SetMember> random() const;
  std::optional<SetMember> try_random() const;
  // Parts the members that have not expired at random: `taken` sees `count` of them, each with the
  // same probability, `left` the others. O(n). REQUIRES: count <= living().
  template <typename Taken, typename Left>
  void part(size_t count, const Taken& taken, const Left& left) const {
    size_t unseen = living();
    for_each([&](const SetMember& member) {
      if (fast_random() % unseen-- >= count) return left(member);
      count--;
      taken(member);
    });
  }

 private:
  static SetMember member_of(const TableMember& element) {
    SetMember member;
    member.bytes = element.key;
    member.deadline_ms = element.deadline_ms;
    return member;
  }

  SetContent content_;
  int64_t now_ms_;
};

// When a set leaves a form.
struct SetLimits {
  size_t intset_entries;
  size_t listpack_entries;
  size_t listpack_text_bytes;
};

// A pack on its way into an entry: short ones stay on the stack.
class SetBuffer {
 public:
  SetBuffer() = default;
  SetBuffer(const SetBuffer&) = delete;
  SetBuffer& operator=(const SetBuffer&) = delete;

  char* data() { return grown_ ? grown_.get() : inline_; }
  const char* data() const { return grown_ ? grown_.get() : inline_; }
  bool resize(size_t bytes);

 private:
  size_t size_ = 0;
  size_t capacity_ = sizeof(inline_);
  std::unique_ptr<char[]> grown_;
  char inline_[256];
};

// A new set, made member by member, then put into the keyspace whose heap it was made of.
class SetBuilder {
 public:
  SetBuilder(CollectionHeap& heap, const SetLimits& limits) : heap_(heap), limits_(limits) {}
  ~SetBuilder();
  SetBuilder(const SetBuilder&) = delete;
  SetBuilder& operator=(const SetBuilder&) = delete;

  // Whether it was not there. No argument may view the set itself.
  bool add(const SetText& member);
  bool add(Bytes member) { return add(set_text(member)); }
  // As add(), with a deadline: from now on it is a table.
  bool add(Bytes member, int64_t deadline_ms);
  // So many members will be added, at least one. Redis chooses the encoding by what a command
  // names, even if some members are the same. REQUIRES: nothing was added.
  void expect(size_t members) { expected_ = members; }
  // From now on it is a table, whatever the limits say.
  MemberTable& make_table();
  // Begins with what is in another set's pack, in its form. REQUIRES: nothing was added; no table.
  void copy_pack(const SetContent& pack);

  size_t size() const;
  bool empty() const { return size() == 0; }
  SetView view() const { return {content(), INT64_MIN}; }  // of all members

  // The key gets this set, whatever it held, and no expiry. The builder is empty then. REQUIRES:
  // not empty; the heap is the keyspace's.
  [[nodiscard]] WriteResult put(Keyspace& keyspace, int db, const Key& key, Found found,
                                Event event);
  // The same instead of the form that the set has now, with its expiry. Nobody is told.
  [[nodiscard]] WriteResult reform(Keyspace& keyspace, int db, const Key& key, Found& found);
  // The set as Keyspace::put() takes it: a pack is copied into `bytes`, a table is the caller's.
  // The builder is empty then. REQUIRES: not empty.
  Value take(std::string* bytes);
  Value value() const;  // the same as a view, which stays the builder's

 private:
  SetContent content() const { return {form_, started_ ? buffer_.data() : nullptr, table_}; }
  bool start(const SetText& member);
  bool is_new_in_listpack(const SetText& member, const listpack::Element& element);
  void grow(const SetText& member);
  void clear();

  CollectionHeap& heap_;
  const SetLimits limits_;
  SetContent::Form form_ = SetContent::Form::kIntset;
  size_t expected_ = 1;
  bool started_ = false;  // the form is chosen by the first member
  MemberTable* table_ = nullptr;
  std::unique_ptr<listpack::EntrySet> index_;  // indexes the listpack once it is long
  SetBuffer buffer_;
};

// One command's changes of an existing set, made in place. A command that has changed something
// calls committed() in the end: it tells the keyspace, removes an empty set, arms the wheel.
class SetEdit {
 public:
  // `found` is what edit(key) returned, a set.
  SetEdit(Keyspace& keyspace, int db, const Key& key, Found found, const SetLimits& limits);

  SetView view() const { return {*found_.entry, keyspace_.now_ms()}; }

  // kNoMemory: nothing changed. No argument may view the set itself (all of them).
  enum class Add : uint8_t { kAdded, kPresent, kNoMemory };
  Add add(Bytes member);
  void expect(size_t members);  // as SetBuilder::expect(), before a command adds them
  bool erase(Bytes member);     // whether it was there; an expired one is left to be reaped
  // Takes one out at random, each with the same probability; `visit` sees it before. False: none is
  // left that has not expired.
  template <typename Visit>
  bool pop(const Visit& visit) {
    const std::optional<Drawn> drawn = draw();
    if (!drawn) return false;
    visit(drawn->member);
    erase(*drawn);
    return true;
  }
  // As pop() until `count` members are left, in one pass over all of them, for few to be left.
  // As on Redis, what is left is an intset only if the set was one. REQUIRES: 0 < count <=
  // view().size(), none has expired.
  template <typename Visit>
  void pop_all_but(size_t count, const Visit& visit) {
    SetLimits limits = limits_;
    if (found_->encoding() != Encoding::kIntset) limits.intset_entries = 0;
    SetBuilder kept(keyspace_.heap(), limits);
    view().part(
        count,
        [&](const SetMember& member) {
          member.deadline_ms == kNoDeadline ? kept.add(member)
                                            : kept.add(member.bytes, member.deadline_ms);
        },
        visit);
    keep_only(kept);
  }
  // REQUIRES: it is there and not expired. False: no memory.
  bool set_deadline(Bytes member, int64_t deadline_ms);

  // The event of what was done; kNone: of nothing that is announced. False: no memory to arm the
  // wheel.
  bool committed(Event event);

 private:
  struct Drawn {
    SetMember member;
    size_t at = 0;  // in an intset the index, in a listpack the offset
    MemberLocation location;
  };
  std::optional<Drawn> draw() const;
  void erase(const Drawn& drawn);
  Add add_in_table(Bytes member);
  bool reform(SetBuilder& builder);
  void keep_only(SetBuilder& kept);

  Keyspace& keyspace_;
  const Key& key_;
  Found found_;
  MemberTable* table_;  // nullptr: a pack
  const SetLimits limits_;
  const int db_;
  bool armed_ = false;  // a deadline was set
};

}  // namespace cobnut
