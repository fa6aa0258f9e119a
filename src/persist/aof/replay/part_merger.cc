#include "persist/aof/replay/part_merger.h"

#include <string>
#include <vector>

#include "base/xxh3.h"
#include "keyspace/scopes.h"
#include "keyspace/upkeep.h"
#include "memory/large.h"
#include "persist/aof/files/swap_history.h"
#include "rdb/codec.h"
#include "rdb/member_range.h"
#include "types/hash/hash.h"
#include "types/set/set.h"
#include "types/zset/zset.h"

namespace cobnut::aof {
namespace {

constexpr int64_t kFreeUs = 1000;

Error no_memory() { return Error{"no memory for a part of a value"}; }

}  // namespace

struct MemberRange {
  uint64_t first, last, seed;

  // Tables are in the order of the hash with the seed of the process. A start takes the seed of its
  // log, so another one is rare. Each part then has to look at all members.
  bool is_in_order() const { return seed == hash_seed(); }
  bool has(Bytes member) const {
    const uint64_t hash = XXH3_64bits_withSeed(member.data(), member.size(), seed);
    return hash >= first && hash <= last;
  }
};

struct MergeTarget {
  Keyspace& home;
  int db;
  const Key& key;
  Found found;
  const Options& options;
};

namespace {

// The names of the members in the range.
// `scan`: (cursor, count, visit of a name) -> the next cursor.
template <typename Scan>
std::vector<std::string> names_in(const MemberRange& range, const Scan& scan) {
  const bool in_order = range.is_in_order();
  const uint64_t end = in_order ? range.last >> rdb::kHashCursorShift : UINT64_MAX;
  const size_t at_once = in_order ? 100 : UINT32_MAX;
  std::vector<std::string> names;
  uint64_t cursor = in_order ? range.first >> rdb::kHashCursorShift : 0;
  do {
    cursor = scan(cursor, at_once, [&](Bytes name) {
      if (range.has(name)) names.emplace_back(name);
    });
  } while (cursor != 0 && cursor <= end);
  return names;
}

// `part`: its members; nullptr: there are none in this range any more.
bool merge_hash(const MergeTarget& to, const MemberRange& range, const Entry* part) {
  char digits[kIntTextMax], more_digits[kIntTextMax];
  const HashView there(*to.found.entry, 0);
  const std::vector<std::string> gone = names_in(range, [&](uint64_t cursor, size_t count,
                                                            auto see) {
    return there.scan(cursor, count, [&](const HashField& each) { see(each.field.text(digits)); });
  });
  HashEdit edit(to.home, to.db, to.key, to.found,
                {.fields = static_cast<size_t>(to.options.hash_max_listpack_entries),
                 .text_bytes = static_cast<size_t>(to.options.hash_max_listpack_value)});
  bool has_memory = true;
  for (const std::string& name : gone) {
    if (part == nullptr || !HashView(*part, 0).value(name)) edit.erase(name);
  }
  if (part != nullptr) {
    HashView(*part, 0).for_each([&](const HashField& each) {
      has_memory &= edit.set(each.field.text(digits), each.value.text(more_digits),
                             each.deadline_ms) != HashEdit::Set::kNoMemory;
    });
  }
  return edit.committed(Event::kNone) && has_memory;
}

bool merge_set(const MergeTarget& to, const MemberRange& range, const Entry* part) {
  char digits[kIntTextMax];
  const SetView there(*to.found.entry, 0);
  const std::vector<std::string> gone =
      names_in(range, [&](uint64_t cursor, size_t count, auto see) {
        return there.scan(cursor, count, [&](const SetMember& each) { see(each.text(digits)); });
      });
  SetEdit edit(to.home, to.db, to.key, to.found,
               {static_cast<size_t>(to.options.set_max_intset_entries),
                static_cast<size_t>(to.options.set_max_listpack_entries),
                static_cast<size_t>(to.options.set_max_listpack_value)});
  bool has_memory = true;
  for (const std::string& name : gone) {
    if (part == nullptr || !SetView(*part, 0).contains(set_text(name))) edit.erase(name);
  }
  if (part != nullptr) {
    SetView(*part, 0).for_each([&](const SetMember& each) {
      const Bytes name = each.text(digits);
      has_memory &=
          edit.add(name) != SetEdit::Add::kNoMemory && edit.set_deadline(name, each.deadline_ms);
    });
  }
  return edit.committed(Event::kNone) && has_memory;
}

bool merge_zset(const MergeTarget& to, const MemberRange& range, Keyspace& part_home,
                const Key& part_key,
                Found part) {  // which may be nothing
  const ZsetLimits limits{static_cast<size_t>(to.options.zset_max_listpack_entries),
                          static_cast<size_t>(to.options.zset_max_listpack_value)};
  const Zset members(part_home, 0, part_key, part);
  Zset edit(to.home, to.db, to.key, to.found);
  const std::vector<std::string> gone =
      names_in(range, [&](uint64_t cursor, size_t count, auto see) {
        const auto see_name = [&](Bytes name, double) { see(name); };
        if (range.is_in_order()) return edit.scan(cursor, count, see_name);
        edit.visit_all(see_name);  // leaf by leaf, which saves a cache miss for each member
        return uint64_t{0};
      });
  bool has_memory = true;
  for (const std::string& name : gone) {
    if (!members.score(name)) edit.erase(name);
  }
  members.visit_all([&](Bytes name, double score) {
    const std::string member(name);
    has_memory &= edit.add(member, &score, {}, limits) != Zset::Added::kNoMemory &&
                  edit.set_deadline(member, *members.deadline_ms(member));
  });
  return edit.commit(Event::kNone) && has_memory;
}

bool is_mergeable(Type type) {
  return type == Type::kHash || type == Type::kSet || type == Type::kZset;
}

}  // namespace

Status PartMerger::apply(const Record& record, const Key& key, Keyspace& home, uint64_t hash_seed,
                         const Options& options) {
  const std::optional<PartContent> part = part_in(record);
  if (!part) return Error{"a part of a value is malformed"};
  const IgnoreExpiry still(home);  // an expired key is there until it is removed
  const Found found = home.edit(record.db, key);
  const bool merges = found && is_mergeable(found->type());
  if (merges && members_ == nullptr) {
    members_ = std::make_unique<Keyspace>(0, kSlots, 1, pages_,
                                          large_allocator(AllocatorKind::kPooled), 0);
    members_options_ = std::make_unique<Options>(options);
    members_options_->zset_max_listpack_entries = 0;  // a listpack turns a score of -0 into 0
  }
  rdb::Loaded loaded(merges ? *members_ : home);
  const bool read = rdb::load(part->members, merges ? *members_options_ : options, loaded);
  if (!read && !loaded.empty) return Error{"a part of a value is malformed"};
  if (read && !is_mergeable(loaded.value.type)) return Error{"a part has a type without members"};
  // The first part makes the key, and so does one that finds another type there.
  const bool is_same_type = merges && (!read || loaded.value.type == found->type());
  Status done = Ok{};
  if (is_same_type) {
    done = merge(record, {home, record.db, key, found, options},
                 {part->first, part->last, hash_seed}, read ? &loaded : nullptr);
  } else if (merges) {
    home.remove(record.db, key, found, Event::kNone);
    return apply(record, key, home, hash_seed, options);
  } else if (read) {
    if (home.put(record.db, key, found, loaded.value, record.expiry_ms, Event::kNone) !=
        WriteResult::kOk)
      return no_memory();
    loaded.stored();
    unfinished_.emplace(record.db, key.bytes);
  }
  if (part->last == UINT64_MAX) unfinished_.erase({record.db, std::string(key.bytes)});
  return done;
}

// A walk gives up a value that is renamed, and copies its new key before the compaction ends (K4).
void PartMerger::follow(const Record& record) {
  if (const std::optional<RenameContent> rename = rename_in(record)) {
    unfinished_.erase({record.db, std::string(rename->from)});
    unfinished_.erase({rename->to_db, std::string(rename->to)});
  } else if (record.has_key()) {
    if (record.kind == Record::Kind::kValue ||
        (record.flags & (Record::kMade | Record::kGone)) != 0)
      unfinished_.erase({record.db, std::string(record.key_name())});
  } else if (const std::optional<SwapContent> swap = swap_in(record)) {
    const int a = swap->db, b = swap->other_db;
    Names swapped;
    for (const auto& [db, key] : unfinished_) swapped.emplace(db == a ? b : db == b ? a : db, key);
    unfinished_.swap(swapped);
  }
}

// `members`: nullptr for none.
Status PartMerger::merge(const Record& record, const MergeTarget& to, const MemberRange& range,
                         rdb::Loaded* members) {
  const Key name(Bytes("part"));
  Found part;
  if (members != nullptr) {
    if (members_->put(0, name, {}, members->value, kNoExpiry, Event::kNone) != WriteResult::kOk)
      return no_memory();
    members->stored();
    part = members_->peek(0, name);
  }
  const Type type = to.found->type();
  const bool merged = type == Type::kHash  ? merge_hash(to, range, part.entry)
                      : type == Type::kSet ? merge_set(to, range, part.entry)
                                           : merge_zset(to, range, *members_, name, part);
  if (part) members_->remove(0, name, part, Event::kNone);
  while (members_->upkeep().run(kFreeUs)) {
  }
  const Found now = to.home.peek(to.db, to.key);
  const bool expires =
      !now || now->expiry_ms() == record.expiry_ms ||
      to.home.set_expiry(to.db, to.key, now, record.expiry_ms, Event::kNone) == WriteResult::kOk;
  return merged && expires ? Status(Ok{}) : no_memory();
}

}  // namespace cobnut::aof
