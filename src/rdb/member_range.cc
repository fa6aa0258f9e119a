#include "rdb/member_range.h"

#include <algorithm>

#include "base/assert.h"
#include "types/member_table/member_table.h"
#include "types/zset/sorted_set.h"

namespace cobnut::rdb {
namespace {

// A range is scanned in about so many steps, and ends after the step that has filled it.
constexpr size_t kStepsOfRange = 4;

// All six have the same layout: a count, then each member with its value or score. The forms with
// deadlines add an i64 to each member.
ValueType range_type(Type type, bool deadlines) {
  if (type == Type::kHash) return deadlines ? ValueType::kHash2 : ValueType::kHash;
  if (type == Type::kSet) return deadlines ? ValueType::kSetDeadlines : ValueType::kSet;
  return deadlines ? ValueType::kZsetDeadlines : ValueType::kZset2;
}

class RangeWriter {
 public:
  RangeWriter(Writer& out, const Entry& entry)
      : out_(out),
        type_(entry.type()),
        collection_(*entry.collection()),
        has_deadlines_(collection_.next_expiry_ms() != kNoDeadline) {
    out_.type(range_type(type_, has_deadlines_));
    count_at_ = out_.open_length();
  }

  // Writes about `count` members from the cursor on. Returns the next cursor, or 0 at the end.
  uint64_t scan(uint64_t cursor, size_t count) {
    if (type_ == Type::kZset) {
      return static_cast<const SortedSet&>(collection_)
          .scan(cursor, count, [this](SortedSet::Location place) {
            out_.text(place.member());
            out_.double_binary(place.score());
            end_member(place.deadline_ms());
          });
    }
    return static_cast<const MemberTable&>(collection_)
        .scan(cursor, count, [this](const TableMember& member) {
          out_.text(member.key);
          if (type_ == Type::kHash) out_.text(member.value);
          end_member(member.deadline_ms);
        });
  }
  bool has_reached(RangeSize size) const {
    return members_ >= size.members || out_.written().size() - count_at_ >= size.bytes;
  }
  void finish() { out_.close_length(count_at_, members_); }

 private:
  void end_member(int64_t deadline_ms) {
    if (has_deadlines_) out_.fixed(deadline_ms == kNoDeadline ? int64_t{-1} : deadline_ms);
    members_++;
  }

  Writer& out_;
  const Type type_;
  const Collection& collection_;
  const bool has_deadlines_;
  size_t count_at_ = 0;
  uint32_t members_ = 0;
};

}  // namespace

bool has_member_ranges(const Entry& entry) {
  const Type type = entry.type();
  return (type == Type::kHash || type == Type::kSet || type == Type::kZset) &&
         entry.collection() != nullptr;
}

uint64_t save_member_range(Writer& out, const Entry& entry, uint64_t first, RangeSize size) {
  ASSERT(has_member_ranges(entry));
  uint64_t cursor = first >> kHashCursorShift;
  ASSERT_EQ(cursor << kHashCursorShift, first);
  const Collection& collection = *entry.collection();
  const size_t fitting = size.bytes * collection.elements() / collection.bytes();
  const size_t step = std::max<size_t>(std::min(fitting, size.members) / kStepsOfRange, 1);
  RangeWriter range(out, entry);
  uint64_t last = 0;
  // A short rest joins this range. As a range of its own, a reader might make a listpack of it,
  // which turns a score of -0 into 0.
  const auto has_short_rest = [&] { return UINT64_MAX - last < (last - first) / 2; };
  do {
    cursor = range.scan(cursor, step);
    last = (cursor << kHashCursorShift) - 1;  // the cursor 0 gives UINT64_MAX
  } while (cursor != 0 && (!range.has_reached(size) || has_short_rest()));
  range.finish();
  return last;
}

}  // namespace cobnut::rdb
