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

// Visits about `count` members from the cursor on. Returns the next cursor, or 0 at the end.
uint64_t scan_members(const Entry& entry, uint64_t cursor, size_t count, const auto& visit) {
  if (entry.type() == Type::kZset) {
    return static_cast<const SortedSet&>(*entry.collection())
        .scan(cursor, count, [&](SortedSet::Location place) { visit(place.view()); });
  }
  return static_cast<const MemberTable&>(*entry.collection())
      .scan(cursor, count, [&](const TableMember& member) { visit(member_view(member)); });
}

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

  const Type type = entry.type();
  const bool has_deadlines = collection.next_expiry_ms() != kNoDeadline;
  out.type(range_type(type, has_deadlines));
  const size_t count_at = out.open_length();
  uint32_t members = 0;
  const auto write = [&](const MemberView& member) {
    out.text(member.name);
    if (type == Type::kHash) out.text(member.value);
    if (type == Type::kZset) out.double_binary(member.score);
    if (has_deadlines)
      out.fixed(member.deadline_ms == kNoDeadline ? int64_t{-1} : member.deadline_ms);
    members++;
  };
  const auto is_full = [&] {
    return members >= size.members || out.written().size() - count_at >= size.bytes;
  };
  uint64_t last = 0;
  // A short rest joins this range. As a range of its own, a reader might make a listpack of it,
  // which turns a score of -0 into 0.
  const auto has_short_rest = [&] { return UINT64_MAX - last < (last - first) / 2; };
  do {
    cursor = scan_members(entry, cursor, step, write);
    last = (cursor << kHashCursorShift) - 1;  // the cursor 0 gives UINT64_MAX
  } while (cursor != 0 && (!is_full() || has_short_rest()));
  out.close_length(count_at, members);
  return last;
}

}  // namespace cobnut::rdb
