// The set type. A set has one of three encodings:
//
//   intset       for integers only (intset.h); in the entry of the key
//   listpack     for a few short strings; in the entry of the key
//   MemberTable  for all other sets, and as soon as a member has a deadline (an expiry time)
//
// Redis's options decide when a set moves to a larger encoding, and it never goes back. A "pack" is
// an intset or a listpack. Commands read a set through SetView, change it through SetEdit, and
// build a new one with SetBuilder. All three hide the encoding.
//
// Lookups do not find an expired member, but its bytes stay until the keyspace removes it. Only
// size() still counts it.
//
// Owner: the thread that holds the shard. Any change of the keyspace invalidates all views.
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

// A member that was read from a set. Use its text(), or pass it to listpack::reply_bulk(). A number
// may be an integer (from an intset or a listpack) or text (from a MemberTable or a request). All
// functions here accept both.
using SetText = listpack::Value;
inline SetText set_text(Bytes text) { return {.bytes = text}; }
struct SetMember : SetText {
  int64_t deadline_ms = kNoDeadline;  // expiry time, in Unix ms
};

// A set's encoding, and a pointer to its data.
struct SetContent {
  enum class Form : uint8_t { kIntset, kListpack, kTable };
  Form form = Form::kIntset;
  const char* pack = nullptr;
  const MemberTable* table = nullptr;
};

class SetView {
 public:
  // REQUIRES: `entry` holds a set.
  SetView(const Entry& entry, int64_t now_ms);
  SetView(const SetContent& content, int64_t now_ms) : content_(content), now_ms_(now_ms) {}

  size_t size() const;  // includes expired members, as SCARD does
  // Counts the members that have not expired. It takes O(n) if some have expired.
  size_t living() const;
  bool contains(const SetText& member) const;
  bool contains(Bytes member) const { return contains(set_text(member)); }
  // Returns the member's expiry time, kNoDeadline if it has no TTL, or nullopt if there is no such
  // member.
  std::optional<int64_t> deadline_ms(Bytes member) const;
  const SetContent& content() const { return content_; }

  // Calls visit(const SetMember&) for each member that has not expired.
  template <typename Visit>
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
  // Visits about `count` members from `cursor` on, for SSCAN, and returns the next cursor. An
  // intset or a listpack is visited completely, whatever the cursor.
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
  // Like for_each(), but stops when `visit` returns false. A table is scanned in batches that
  // double in size.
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
  // Returns a uniformly random member, or nullopt if all members have expired.
  std::optional<SetMember> random() const;
  // Like random(), but may also return nullopt if nearly all members have expired (see
  // types/member_expiry/live_sampler.h).
  std::optional<SetMember> try_random() const;
  // Splits the live members at random, in O(n). Calls `taken` for a uniform sample of `count`
  // members, and `left` for all others. REQUIRES: count <= living().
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
    return {set_text(element.key), element.deadline_ms};
  }

  SetContent content_;
  int64_t now_ms_;
};

// The limits above which a set is converted to a larger encoding.
struct SetLimits {
  size_t intset_entries;
  size_t listpack_entries;
  size_t listpack_text_bytes;
};

// Scratch storage for an intset or a listpack that is being built. A short one stays on the stack.
class SetBuffer {
 public:
  char* data() { return grown_ ? grown_.get() : inline_; }
  const char* data() const { return grown_ ? grown_.get() : inline_; }
  bool resize(size_t bytes);

 private:
  size_t size_ = 0;
  size_t capacity_ = sizeof(inline_);
  std::unique_ptr<char[]> grown_;
  char inline_[256];
};

// Builds a new set member by member, for the keyspace that owns the given heap.
class SetBuilder {
 public:
  SetBuilder(CollectionHeap& heap, const SetLimits& limits) : heap_(heap), limits_(limits) {}
  ~SetBuilder();
  SetBuilder(const SetBuilder&) = delete;
  SetBuilder& operator=(const SetBuilder&) = delete;

  // Adds a member, and returns true if it is new. The argument must not point into the set itself.
  bool add(const SetText& member);
  bool add(Bytes member) { return add(set_text(member)); }
  // Adds a member with an expiry time, which converts the set to a table.
  bool add(Bytes member, int64_t deadline_ms);
  // Announces that `members` members (at least one) will be added. Redis chooses the encoding by
  // that number, even if some members are duplicates. REQUIRES: nothing was added yet.
  void expect(size_t members) { expected_ = members; }
  // Converts the set to a table, regardless of the limits.
  MemberTable& make_table();
  // Starts with a copy of another set's intset or listpack, in the same encoding.
  // REQUIRES: nothing was added yet, and `pack` is not a table.
  void copy_pack(const SetContent& pack);

  size_t size() const;
  bool empty() const { return size() == 0; }
  SetView view() const { return {content(), INT64_MIN}; }  // the view treats no member as expired

  // Stores the set under `key`, replacing any old value and TTL. On success the builder is left
  // empty.
  // REQUIRES: the builder is not empty, and its heap belongs to `keyspace`.
  [[nodiscard]] WriteResult put(Keyspace& keyspace, int db, const Key& key, Found found,
                                Event event);
  // Like put(), but replaces only the representation of an existing set. The key keeps its TTL, and
  // no event is announced.
  [[nodiscard]] WriteResult reform(Keyspace& keyspace, int db, const Key& key, Found& found);
  // Returns the set for Keyspace::put(), and leaves the builder empty. An intset or a listpack is
  // copied into `bytes`. A table passes into the caller's ownership.
  // REQUIRES: the builder is not empty.
  Value take(std::string* bytes);
  Value value() const;  // like take(), but returns a view, and the builder keeps ownership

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
  bool started_ = false;  // the encoding has been chosen, normally by the first member
  MemberTable* table_ = nullptr;
  // Finds duplicates in the listpack once it is long.
  std::unique_ptr<listpack::EntrySet> index_;
  SetBuffer buffer_;
};

// Makes one command's changes to an existing set, in place. A command that has changed the set must
// call committed() at the end.
class SetEdit {
 public:
  // `found` is the result of Keyspace::edit(key), and must hold a set.
  SetEdit(Keyspace& keyspace, int db, const Key& key, Found found, const SetLimits& limits);

  SetView view() const { return {*found_.entry, keyspace_.now_ms()}; }

  // The result of add(). After kNoMemory, nothing has changed.
  enum class Add : uint8_t { kAdded, kPresent, kNoMemory };
  // Adds a member. As in all methods of this class, no argument may point into the set itself.
  Add add(Bytes member);
  // Announces that a command will add `members` members, so that the encoding changes as in Redis.
  void expect(size_t members);
  // Removes a member, and returns whether it existed. An expired member counts as missing, and is
  // left for the keyspace to remove.
  bool erase(Bytes member);
  // Calls `visit` with a uniformly random member, and then removes that member. Returns false if no
  // live member is left.
  template <typename Visit>
  bool pop(const Visit& visit) {
    const std::optional<Drawn> drawn = draw();
    if (!drawn) return false;
    visit(drawn->member);
    erase(*drawn);
    return true;
  }
  // Pops random members until `count` remain, in a single pass over the set. It suits a small
  // `count`. As in Redis, the remainder is an intset only if the set was one.
  // REQUIRES: 0 < count <= view().size(), and no member has expired.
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
  // Sets a member's expiry time. Returns false if memory runs out.
  // REQUIRES: the member exists and has not expired.
  bool set_deadline(Bytes member, int64_t deadline_ms);

  // Ends the change, and announces `event` unless it is kNone. It removes an empty set, and
  // schedules the expiry of members. Returns false if there is no memory to schedule the expiry.
  bool committed(Event event);

 private:
  struct Drawn {
    SetMember member;
    size_t at = 0;  // the member's index in an intset, or its offset in a listpack
    MemberLocation location;
  };
  std::optional<Drawn> draw() const;
  void erase(const Drawn& drawn);
  Add add_in_table(Bytes member);
  bool reform(SetBuilder& builder);
  bool promote();
  void keep_only(SetBuilder& kept);

  Keyspace& keyspace_;
  const Key& key_;
  Found found_;
  MemberTable* table_;  // nullptr if the set is an intset or a listpack
  const SetLimits limits_;
  const int db_;
  bool armed_ = false;  // some member got a TTL, so committed() must schedule its expiry
};

}  // namespace cobnut
