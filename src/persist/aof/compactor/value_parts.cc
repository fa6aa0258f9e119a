#include "persist/aof/compactor/value_parts.h"

#include "command_api/changes/record_content.h"
#include "command_api/changes/value_record.h"
#include "keyspace/values/collection.h"
#include "rdb/member_range.h"

namespace cobnut::aof {
namespace {

// The time to serialize a part depends more on its members than on its bytes. A sorted set gets
// smaller parts, because each member lies in another leaf of its tree, and so costs cache misses.
constexpr rdb::RangeSize kPartOfTable{.bytes = 32 << 10, .members = 4096};
constexpr rdb::RangeSize kPartOfSortedSet{.bytes = 32 << 10, .members = 1024};

}  // namespace

bool goes_in_parts(const Entry& entry) {
  return rdb::has_member_ranges(entry) && entry.collection()->bytes() > kWholeValueBytesMax;
}

std::optional<uint64_t> append_next_part(std::string& to, const Keyspace& home, int64_t now_ms,
                                         int db, Bytes key, const Entry& entry, uint64_t first) {
  rdb::Writer members(rdb::LongTexts::kPlain);
  const uint64_t last = rdb::save_member_range(
      members, entry, first, entry.type() == Type::kZset ? kPartOfSortedSet : kPartOfTable);
  Record record = record_of_key(home, now_ms, db, key, entry);
  record.flags = entry.is_sticky() ? uint8_t{Record::kStays} : uint8_t{0};
  append_part(to, record, {.first = first, .last = last, .members = members.written()});
  return last == UINT64_MAX ? std::nullopt : std::optional(last + 1);
}

}  // namespace cobnut::aof
