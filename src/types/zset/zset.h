// A sorted set of the keyspace. While it is small it is a listpack of member, score, member, score
// ..., in order; above the limits of the options it becomes a SortedSet, and never goes back.
// Commands read it through ZsetView and change it through Zset. Neither shows the form.
//
// All ranges are ranges of ranks. A range of scores or members is turned into ranks first, which is
// O(log n) in the large form. Members that have expired are never shown, but ranks count them until
// the keyspace removes them. Owner: the thread that holds the shard; lives for one command.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "base/bytes.h"
#include "keyspace/keyspace.h"
#include "types/listpack/listpack.h"
#include "types/zset/sorted_set.h"

namespace cobnut {

// Up to here it stays small (zset-max-listpack-entries and -value).
struct ZsetLimits {
  size_t entries;
  size_t value_bytes;
};

// It only reads, and needs no keyspace.
class ZsetView {
 public:
  // REQUIRES: `entry` holds a sorted set, or is nullptr.
  ZsetView(const Entry* entry, int64_t now_ms)
      : ZsetView(Found{const_cast<Entry*>(entry)}, now_ms) {}

  bool exists() const { return static_cast<bool>(found_); }
  bool is_small() const { return large_ == nullptr; }  // or not there
  size_t size() const;
  std::optional<double> score(Bytes member) const;
  // Unix ms, or INT64_MAX: it has none. Nothing: no such member.
  std::optional<int64_t> deadline_ms(Bytes member) const;
  bool may_have_expired() const {
    return has_expired_;
  }  // ranks may count members that are never shown
  struct Ranked {
    size_t rank;
    double score;
  };
  std::optional<Ranked> rank(Bytes member) const;
  size_t rank_of_score(double score, bool behind_equal) const;   // elements before it
  size_t rank_of_member(Bytes member, bool behind_equal) const;  // by the member alone

  // How many elements of ranks [begin, end) have not expired.
  size_t living(size_t begin, size_t end) const {
    const size_t expired = has_expired_ ? large_->expired_between(begin, end, now_ms_) : 0;
    return end - begin - expired;
  }

  // Elements of ranks [begin, end) as a client asks for them: from the last one when `reverse`,
  // after `offset` of them (negative: none is left), at most `limit` (negative: all).
  struct Slice {
    size_t first = 0;  // rank at which it starts
    size_t span = 0;   // ranks that it goes over
    size_t shown = 0;  // elements that it shows
    bool reverse = false;
  };
  Slice slice(size_t begin, size_t end, bool reverse, int64_t offset = 0, int64_t limit = -1) const;
  // Calls show(Bytes member, double score) for each, until it returns false, if it returns
  // anything. A member that is an integer is valid only during the call.
  template <typename Show>
  void visit(const Slice& slice, Show show) const;
  template <typename Show>
  void visit_all(Show show) const {
    visit(slice(0, size(), false), std::move(show));
  }
  // The members of `count` ranks from `first` on, including expired ones.
  std::vector<std::string> members(size_t first, size_t count) const;
  // ZSCAN: the next cursor; the small form is returned at once.
  using Visit = std::function<void(Bytes member, double score)>;
  uint64_t scan(uint64_t cursor, size_t count, const Visit& visit_element) const;

 protected:
  ZsetView(Found found, int64_t now_ms);

  listpack::View pack() const { return listpack::View(found_->bytes()); }
  bool is_expired(SortedSet::Location location) const {
    return has_expired_ && location.deadline_ms() < now_ms_;
  }
  SortedSet::Location find_large(Bytes member, uint64_t hash) const;

  // Only Zset changes anything through these two.
  Found found_;
  SortedSet* large_ = nullptr;
  int64_t now_ms_;
  bool has_expired_ = false;  // perhaps
};

// The same, with changes. commit() comes after them.
class Zset : public ZsetView {
 public:
  // REQUIRES: `found` is of `key`: a sorted set, or nothing.
  Zset(Keyspace& keyspace, int db, const Key& key, Found found)
      : ZsetView(found, keyspace.now_ms()), keyspace_(&keyspace), db_(db), key_(key) {}

  const Key& key() const { return key_; }
  SortedSet* large() const { return large_; }  // nullptr: small, or not there

  struct AddRules {  // ZADD's options
    bool only_new = false, only_there = false, only_greater = false, only_less = false;
    bool increment = false;  // the score is added to what is there, whose deadline stays
  };
  enum class Added : uint8_t { kNew, kChanged, kSame, kRefused, kNotANumber, kNoMemory };
  // On return `*score` is the member's score. Setting a score removes the member's deadline, adding
  // to it does not. After kRefused and the results that follow it nothing has changed.
  Added add(Bytes member, double* score, const AddRules& rules, const ZsetLimits& limits);
  // A command named so many members, the longest of so many bytes. Redis chooses the encoding by
  // them, even if not all were added.
  void named(size_t members, size_t longest, const ZsetLimits& limits) {
    if (large_ == nullptr && found_ && (members > limits.entries || longest > limits.value_bytes))
      static_cast<void>(promote());  // without memory it stays small
  }
  bool erase(Bytes member);  // whether it was there
  void erase_ranks(size_t first, size_t count);
  // REQUIRES: the member is there. False: no memory, nothing changed.
  bool set_deadline(Bytes member, int64_t deadline_ms);
  bool lost_deadlines() const { return lost_deadlines_; }  // add() took some
  // Removes the key of an empty set, arms the wheel for deadlines. False: no memory for that.
  bool commit(Event event);

 private:
  Added add_small(Bytes member, double* score, const AddRules& rules, const ZsetLimits& limits);
  Added add_large(Bytes member, double* score, const AddRules& rules);
  bool put_small(const listpack::Element& element, Bytes member, double score, size_t old);
  bool make_small();
  bool promote();

  Keyspace* keyspace_;
  int db_;
  Key key_;
  bool lost_deadlines_ = false;
  bool to_arm_ = false;  // a deadline was set
};

// The listpack of a set that may be small, without its deadlines. False: it is too large.
bool small_form(const SortedSet& set, const ZsetLimits& limits, std::string* pack);

namespace zset {
double score_of(const listpack::Value& value);
// Whether a small set keeps this score as an integer, as Redis does.
bool is_stored_integer(double score);
// These build the listpack of a small set from elements in order. False: the set is too large.
bool begin_pack(size_t elements, const ZsetLimits& limits, std::string* pack);
bool append_to_pack(Bytes member, double score, const ZsetLimits& limits, std::string* pack);
}  // namespace zset

template <typename Show>
void ZsetView::visit(const Slice& slice, Show show) const {
  if (slice.span == 0) return;
  const auto goes_on = [&show](Bytes member, double score) {
    if constexpr (std::is_void_v<decltype(show(member, score))>) {
      show(member, score);
      return true;
    } else {
      return show(member, score);
    }
  };
  if (large_ != nullptr) {
    SortedSet::Location location = large_->at_rank(slice.first);
    uint32_t offset = zset::member_offset(*location.leaf, location.index);
    for (size_t left = slice.span;;) {
      const zset::Stored stored = zset::stored_at(*location.leaf, location.index, offset);
      if (!is_expired(location) && !goes_on(zset::member_of(stored), location.score())) return;
      if (--left == 0) return;
      if (!slice.reverse && location.index + 1 < location.leaf->count) {
        location.index++;
        offset += static_cast<uint32_t>(stored.bytes.size());
      } else {
        location = slice.reverse ? large_->previous(location) : large_->next(location);
        offset = zset::member_offset(*location.leaf, location.index);
      }
    }
  }
  const listpack::View view = pack();
  size_t at = view.skip(view.first(), 2 * slice.first);
  char digits[kIntTextMax];
  for (size_t left = slice.span; left > 0; left--) {
    size_t next = at;
    const listpack::Value member = view.read(&next);
    const listpack::Value score = view.read(&next);
    if (!goes_on(member.text(digits), zset::score_of(score))) return;
    if (left > 1) at = slice.reverse ? view.previous(view.previous(at)) : next;
  }
}

}  // namespace cobnut
