// The sorted set type. A small set is a listpack of alternating members and scores, in order, which
// omits a score that repeats its member (repeated_scores.h). Above the configured limits it becomes
// a SortedSet, and never goes back. Commands read it through ZsetView and change it through Zset.
// Both hide the encoding.
//
// All ranges are ranges of ranks. A range of scores or members is converted to ranks first, which
// takes O(log n) in a SortedSet. Expired members are never returned, but ranks count them until the
// keyspace removes them. These objects live for one command.
// Owner: the thread that holds the shard.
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
#include "types/zset/repeated_scores.h"
#include "types/zset/sorted_set.h"

namespace cobnut {

// The limits up to which a sorted set stays a listpack (zset-max-listpack-entries and
// zset-max-listpack-value).
struct ZsetLimits {
  size_t entries;
  size_t value_bytes;
};

// Read-only access to a sorted set. It needs only the entry, and not the keyspace.
class ZsetView {
 public:
  // REQUIRES: `entry` holds a sorted set, or is nullptr.
  ZsetView(const Entry* entry, int64_t now_ms)
      : ZsetView(Found{const_cast<Entry*>(entry)}, now_ms) {}

  bool exists() const { return static_cast<bool>(found_); }
  bool is_small() const { return large_ == nullptr; }  // true for a listpack or a missing key
  size_t size() const;
  std::optional<double> score(Bytes member) const;
  // Returns the member's expiry time in Unix ms, INT64_MAX if it has no TTL, or nullopt if there is
  // no such member.
  std::optional<int64_t> deadline_ms(Bytes member) const;
  // Returns true if some members may have expired. Ranks then count members that are never
  // returned.
  bool may_have_expired() const { return has_expired_; }
  struct Ranked {
    size_t rank;
    double score;
  };
  std::optional<Ranked> rank(Bytes member) const;
  // Counts the elements with a lower score. With `include_equal`, it also counts equal scores.
  size_t rank_of_score(double score, bool include_equal) const;
  // Counts the elements with a smaller member, ignoring scores. With `include_equal`, it also
  // counts an equal member.
  size_t rank_of_member(Bytes member, bool include_equal) const;

  // Counts the elements among the ranks [begin, end) that have not expired.
  size_t living(size_t begin, size_t end) const {
    const size_t expired = has_expired_ ? large_->expired_between(begin, end, now_ms_) : 0;
    return end - begin - expired;
  }

  // A range of ranks to iterate over, with a client's offset and limit already applied.
  struct Slice {
    size_t first = 0;  // rank at which the iteration starts
    size_t span = 0;   // number of ranks covered, including expired elements
    size_t shown = 0;  // number of live elements among those ranks
    bool reverse = false;
  };
  // Selects elements of the ranks [begin, end), from the last one if `reverse` is set. It skips
  // `offset` elements, and takes at most `limit`. A negative offset selects nothing, and a negative
  // limit means no limit.
  Slice slice(size_t begin, size_t end, bool reverse, int64_t offset = 0, int64_t limit = -1) const;
  // Calls show(Bytes member, double score) for each live element of the slice. If `show` returns a
  // bool, false stops the iteration. The text of an integer member is valid only during the call.
  template <typename Show>
  void visit(const Slice& slice, Show show) const;
  template <typename Show>
  void visit_all(Show show) const {
    visit(slice(0, size(), false), std::move(show));
  }
  // Returns the members of `count` ranks from `first` on, including expired ones.
  std::vector<std::string> members(size_t first, size_t count) const;
  using Visit = std::function<void(Bytes member, double score)>;
  // Visits about `count` elements for ZSCAN, and returns the next cursor. A listpack is visited
  // completely in one call.
  uint64_t scan(uint64_t cursor, size_t count, const Visit& visit_element) const;

 protected:
  ZsetView(Found found, int64_t now_ms);

  listpack::View pack() const { return listpack::View(found_->bytes()); }
  bool is_expired(SortedSet::Location location) const {
    return has_expired_ && location.deadline_ms() < now_ms_;
  }
  SortedSet::Location find_large(Bytes member, uint64_t hash) const;

  // found_ and large_ allow writes, but only the subclass Zset writes through them.
  Found found_;
  SortedSet* large_ = nullptr;
  int64_t now_ms_;
  bool has_expired_ = false;  // some member may have expired; false means that none has
};

// A ZsetView that can also change the set. The command must call commit() after its last change.
class Zset : public ZsetView {
 public:
  // REQUIRES: `found` is the lookup result for `key`, and holds a sorted set or is empty.
  Zset(Keyspace& keyspace, int db, const Key& key, Found found)
      : ZsetView(found, keyspace.now_ms()), keyspace_(&keyspace), db_(db), key_(key) {}

  const Key& key() const { return key_; }
  SortedSet* large() const { return large_; }  // nullptr for a listpack or a missing key

  struct AddRules {  // ZADD's options
    bool only_new = false, only_there = false, only_greater = false, only_less = false;
    bool increment = false;  // adds the score to the current score, and keeps the member's TTL
  };
  enum class Added : uint8_t { kNew, kChanged, kSame, kRefused, kNotANumber, kNoMemory };
  // Adds or updates a member as ZADD does, and leaves its resulting score in `*score`. Setting a
  // score removes the member's TTL, but incrementing it does not. After kRefused, kNotANumber or
  // kNoMemory, nothing has changed.
  Added add(Bytes member, double* score, const AddRules& rules, const ZsetLimits& limits);
  // Reports that a command had `members` members as arguments, the longest of `longest` bytes.
  // Redis chooses the encoding by those numbers, even if not all members were added.
  void named(size_t members, size_t longest, const ZsetLimits& limits) {
    if (large_ == nullptr && found_ && (members > limits.entries || longest > limits.value_bytes))
      static_cast<void>(promote());  // stays a listpack if memory runs out
  }
  bool erase(Bytes member);  // returns whether the member existed
  void erase_ranks(size_t first, size_t count);
  // Sets a member's expiry time. Returns false, and changes nothing, if memory runs out.
  // REQUIRES: the member exists.
  bool set_deadline(Bytes member, int64_t deadline_ms);
  // True if add() has removed a member's TTL.
  bool lost_deadlines() const { return lost_deadlines_; }
  // Ends the change, and announces the event. It removes an empty set, and schedules the expiry of
  // members. Returns false if there is no memory to schedule the expiry.
  bool commit(Event event);

 private:
  Added add_small(Bytes member, double* score, const AddRules& rules, const ZsetLimits& limits);
  Added add_large(Bytes member, double* score, const AddRules& rules);
  bool put_small(const listpack::Element& element, Bytes member, double score, size_t old);
  bool promote();

  Keyspace* keyspace_;
  int db_;
  Key key_;
  bool lost_deadlines_ = false;
  bool to_arm_ = false;  // some member got a TTL, so commit() must schedule its expiry
};

// Encodes the set as a listpack in `pack`, dropping the members' TTLs. Returns false if the set
// exceeds the limits.
bool small_form(const SortedSet& set, const ZsetLimits& limits, std::string* pack);

namespace zset {
double parsed_score(Bytes text);
// Returns the score of a pair of a listpack.
inline double score_of(const listpack::Value& member, const listpack::Value& score) {
  if (score.is_integer) return static_cast<double>(score.integer);
  if (!is_omitted(score)) return parsed_score(score.bytes);
  return member.is_integer ? static_cast<double>(member.integer) : parsed_score(member.bytes);
}
// Returns true if a listpack stores this score as an integer, by the same rule as Redis.
bool is_stored_integer(double score);
// begin_pack() and append_to_pack() build the listpack of a small set from elements in order. They
// return false if the set exceeds the limits.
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
    if (!goes_on(member.text(digits), zset::score_of(member, score))) return;
    if (left > 1) at = slice.reverse ? view.previous(view.previous(at)) : next;
  }
}

}  // namespace cobnut
