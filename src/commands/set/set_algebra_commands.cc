// Sets: intersection, union and difference. Redis 7.0.15's replies. SUNIONCARD and SDIFFCARD follow
// the manual of Redis 8.10.
//
// No result of a read is built as a set unless it must be free of doubles (SUNION): members are
// found, counted and replied as views into the sets, which nothing changes meanwhile.
#include <algorithm>
#include <optional>
#include <vector>

#include "base/numbers.h"
#include "base/text.h"
#include "commands/command_memory.h"
#include "commands/families.h"
#include "commands/map_room.h"
#include "commands/set/set_support.h"
#include "types/hyperloglog/hyperloglog.h"

namespace cobnut {
namespace {

using Views = std::vector<SetView>;

struct Operands {
  Views views;  // in the order of their keys; absent sets are left out
  bool lacks_first = false, lacks_any = false;
};

// The sets of the keys `first` and after. Nothing: WRONGTYPE is replied.
std::optional<Operands> open_sets(Context& cx, Args args, size_t first) {
  // A lookup may remove expired keys, so all keys are looked up once beforehand.
  for (size_t i = first; i < args.key_count(); i++) {
    if (!type_or_absent(cx, cx.keys.read(args.key(i)), Type::kSet)) return std::nullopt;
  }
  Operands sets;
  sets.views.reserve(args.key_count() - first);
  for (size_t i = first; i < args.key_count(); i++) {
    const Entry* const entry = cx.keys.look(args.key(i));
    if (entry != nullptr) {
      sets.views.push_back(set_view(cx, *entry));
    } else {
      sets.lacks_first |= i == first;
      sets.lacks_any = true;
    }
  }
  return sets;
}

// Visits what is in all of the sets until `visit` returns false. Sorts them.
template <typename Visit>
void intersect_sets(Operands& sets, const Visit& visit) {
  if (sets.lacks_any) return;
  Views& views = sets.views;
  std::ranges::sort(views, {}, &SetView::size);
  const std::span<const SetView> others = std::span(views).subspan(1);
  views[0].visit_while([&](const SetMember& member) {
    const auto has_it = [&](const SetView& other) { return other.contains(member); };
    return !std::ranges::all_of(others, has_it) || visit(member);
  });
}

// Returns true if the member is new, and has found memory.
bool add_reserved(SetBuilder& set, const SetMember& member, CommandMemory& memory) {
  const size_t bytes = member.bytes.size() + member.bytes.size() / 8 + kIntTextMax;
  if (!memory.take(bytes)) return false;
  if (set.add(member)) return true;
  memory.put_back(bytes);
  return false;
}

void unite_sets(const Views& views, CommandMemory& memory, SetBuilder* result) {
  for (const SetView& view : views) {
    view.for_each([&](const SetMember& member) { add_reserved(*result, member, memory); });
  }
}

// The sets after the first one. Where they are many and small, their union answers with one lookup
// for all of them.
class OtherSets {
 public:
  OtherSets(Context& cx, const Key& key, const Views& views, CommandMemory& memory)
      : others_(views.begin() + 1, views.end()), united_(cx.keys.at(key).heap(), set_limits(cx)) {
    size_t size_of_others = 0;
    for (const SetView& other : others_) size_of_others += other.size();
    if (others_.empty() || 2 * size_of_others >= views[0].size() * (others_.size() - 1)) return;
    unite_sets(others_, memory, &united_);
    others_.clear();
    if (!united_.empty()) others_.push_back(united_.view());
  }
  bool contain(const SetMember& member) const {
    return std::ranges::any_of(others_, [&](const SetView& set) { return set.contains(member); });
  }

 private:
  Views others_;
  SetBuilder united_;
};

// Visits what is in the first of the sets and in none of the others.
template <typename Visit>
void subtract_sets(Context& cx, const Key& key, const Operands& sets, CommandMemory& memory,
                   const Visit& visit) {
  if (sets.lacks_first) return;
  const OtherSets others(cx, key, sets.views, memory);
  sets.views[0].for_each([&](const SetMember& member) {
    if (!others.contain(member)) visit(member);
  });
}

// Counts up to `limit`. The members of the largest set are not copied. Sorts the sets.
size_t count_union(Context& cx, const Key& key, Views& views, size_t limit, CommandMemory& memory) {
  if (views.empty()) return 0;
  std::ranges::sort(views, std::ranges::greater(), &SetView::size);
  size_t count = views[0].living();
  SetBuilder seen(cx.keys.at(key).heap(), set_limits(cx));
  for (size_t i = 1; i < views.size() && count < limit; i++) {
    views[i].visit_while([&](const SetMember& member) {
      if (!views[0].contains(member) && add_reserved(seen, member, memory)) count++;
      return count < limit;
    });
  }
  return std::min(count, limit);
}

// Estimates up to `limit` with a HyperLogLog, so it needs the same memory for sets of any size.
size_t estimate_union(const Views& views, size_t limit) {
  std::vector<uint8_t> registers(hll::kRegisters);
  // An estimate reads all registers, so the distance between two of them doubles.
  size_t visited = 0, next_estimate = limit;
  bool is_below_limit = true;
  for (size_t i = 0; i < views.size() && is_below_limit; i++) {
    views[i].visit_while([&](const SetMember& member) {
      char digits[kIntTextMax];
      const hll::Rank rank = hll::rank_of(member.text(digits));
      registers[rank.index] = std::max(registers[rank.index], rank.value);
      if (++visited < next_estimate) return true;
      next_estimate *= 2;
      is_below_limit = hll::estimate(registers.data()) < limit;
      return is_below_limit;
    });
  }
  return std::min<size_t>(hll::estimate(registers.data()), limit);
}

void reply_members(Context& cx, const std::vector<SetText>& members) {
  cx.reply.set(members.size());
  for (const SetText& member : members) listpack::reply_bulk(cx.reply, member);
}

// The destination, which is the command's first key, gets the set, and the reply is its size.
void store_set(Context& cx, Args args, SetBuilder& result, CommandMemory& memory, Event event) {
  if (!memory.finish()) return;
  const Key key = args.key(0);
  const Found found = cx.keys.edit(key);
  const size_t size = result.size();
  if (size == 0) {
    if (found) cx.keys.remove(key, found, Event::kDel);
    return cx.reply.integer(0);
  }
  const Value value = result.value();
  if (!value_fits_map(cx, cx.keys.db(), key, value)) return;
  if (value.collection != nullptr && !reserve_for_write(cx, 0, value.collection->bytes())) return;
  if (!written(cx, result.put(cx.keys.at(key), cx.keys.db(), key, found, event))) return;
  cx.reply.integer(static_cast<int64_t>(size));
}

struct CardOptions {
  size_t limit = SIZE_MAX;
  bool approximates = false;
};

// Parses "numkeys key ... [APPROX] [LIMIT limit]". Returns nothing if it has replied an error.
std::optional<CardOptions> parse_card_options(Context& cx, Args args, bool may_approximate) {
  const std::optional<int64_t> keys = parse_int(args[1]);
  if (!keys || *keys < 1) return nothing(cx, err::kNumkeysNotPositive);
  if (static_cast<size_t>(*keys) > args.size() - 2) return nothing(cx, err::kNumkeysTooMany);
  CardOptions options;
  for (size_t i = 2 + static_cast<size_t>(*keys); i < args.size(); i++) {
    if (may_approximate && equal_ignore_case(args[i], "approx")) {
      options.approximates = true;
    } else if (i + 1 < args.size() && equal_ignore_case(args[i], "limit")) {
      const std::optional<int64_t> limit = parse_int(args[++i]);
      if (!limit || *limit < 0) return nothing(cx, err::kLimitNegative);
      options.limit = *limit == 0 ? SIZE_MAX : static_cast<size_t>(*limit);
    } else {
      return nothing(cx, err::kSyntax);
    }
  }
  ASSERT_EQ(args.key_count(), static_cast<size_t>(*keys));  // the router counts alike
  return options;
}

// -- commands

void cmd_sinter(Context& cx, Args args) {
  std::optional<Operands> sets = open_sets(cx, args, 0);
  if (!sets) return;
  CommandMemory memory(cx);
  std::vector<SetText> members;
  intersect_sets(*sets, [&](const SetMember& member) {
    memory.push(members, member);
    return true;
  });
  if (memory.finish()) reply_members(cx, members);
}

void cmd_sinterstore(Context& cx, Args args) {
  std::optional<Operands> sets = open_sets(cx, args, 1);
  if (!sets) return;
  SetBuilder result(cx.keys.at(args.key(0)).heap(), set_limits(cx));
  CommandMemory memory(cx);
  intersect_sets(*sets, [&](const SetMember& member) {
    add_reserved(result, member, memory);
    return true;
  });
  store_set(cx, args, result, memory, Event::kSinterstore);
}

void cmd_sintercard(Context& cx, Args args) {
  const std::optional<CardOptions> options = parse_card_options(cx, args, false);
  if (!options) return;
  std::optional<Operands> sets = open_sets(cx, args, 0);
  if (!sets) return;
  size_t count = 0;
  intersect_sets(*sets, [&](const SetMember&) { return ++count < options->limit; });
  cx.reply.integer(static_cast<int64_t>(count));
}

void cmd_sunion(Context& cx, Args args) {
  std::optional<Operands> sets = open_sets(cx, args, 0);
  if (!sets) return;
  SetBuilder result(cx.keys.at(args.key(0)).heap(), set_limits(cx));
  CommandMemory memory(cx);
  unite_sets(sets->views, memory, &result);
  if (!memory.finish()) return;
  cx.reply.set(result.size());
  if (result.empty()) return;
  result.view().for_each([&](const SetMember& member) { listpack::reply_bulk(cx.reply, member); });
}

void cmd_sunioncard(Context& cx, Args args) {
  const std::optional<CardOptions> options = parse_card_options(cx, args, true);
  if (!options) return;
  std::optional<Operands> sets = open_sets(cx, args, 0);
  if (!sets) return;
  CommandMemory memory(cx);
  const size_t count = options->approximates
                           ? estimate_union(sets->views, options->limit)
                           : count_union(cx, args.key(0), sets->views, options->limit, memory);
  if (memory.finish()) cx.reply.integer(static_cast<int64_t>(count));
}

void cmd_sunionstore(Context& cx, Args args) {
  std::optional<Operands> sets = open_sets(cx, args, 1);
  if (!sets) return;
  SetBuilder result(cx.keys.at(args.key(0)).heap(), set_limits(cx));
  CommandMemory memory(cx);
  unite_sets(sets->views, memory, &result);
  store_set(cx, args, result, memory, Event::kSunionstore);
}

void cmd_sdiff(Context& cx, Args args) {
  std::optional<Operands> sets = open_sets(cx, args, 0);
  if (!sets) return;
  CommandMemory memory(cx);
  std::vector<SetText> members;
  subtract_sets(cx, args.key(0), *sets, memory,
                [&](const SetMember& member) { memory.push(members, member); });
  if (memory.finish()) reply_members(cx, members);
}

void cmd_sdiffcard(Context& cx, Args args) {
  const std::optional<CardOptions> options = parse_card_options(cx, args, false);
  if (!options) return;
  const std::optional<Operands> sets = open_sets(cx, args, 0);
  if (!sets) return;
  if (sets->lacks_first) return cx.reply.integer(0);
  CommandMemory memory(cx);
  const OtherSets others(cx, args.key(0), sets->views, memory);
  if (!memory.finish()) return;
  size_t count = 0;
  sets->views[0].visit_while(
      [&](const SetMember& member) { return others.contain(member) || ++count < options->limit; });
  cx.reply.integer(static_cast<int64_t>(count));
}

void cmd_sdiffstore(Context& cx, Args args) {
  std::optional<Operands> sets = open_sets(cx, args, 1);
  if (!sets) return;
  SetBuilder result(cx.keys.at(args.key(0)).heap(), set_limits(cx));
  CommandMemory memory(cx);
  subtract_sets(cx, args.key(0), *sets, memory,
                [&](const SetMember& member) { add_reserved(result, member, memory); });
  store_set(cx, args, result, memory, Event::kSdiffstore);
}

constexpr KeyUse kSetStoreKeys[] = {{{1, 1, 1}, "OW update"}, {{2, -1, 1}, "RO access"}};

constexpr CommandSpec kSetAlgebraRows[] = {
    {.name = "sdiff",
     .run = cmd_sdiff,
     .arity = -2,
     .flags = kReadonly,
     .keys = {1, -1, 1},
     .key_flags = "RO access",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of members in all sets",
     .summary = "Returns the members of the first set that are in none of the others.",
     .syntax = "key...",
     .tips = "nondeterministic_output_order"},
    {.name = "sdiffcard",
     .run = cmd_sdiffcard,
     .arity = -3,
     .flags = kReadonly | kMovableKeys,
     .keys = {.first = 2, .last = -1, .step = 1, .count_at = 1},
     .key_flags = "RO access",
     .since = "8.10.0",
     .complexity = "O(N) where N is the number of members in all sets",
     .summary = "Returns how many members of the first set are in none of the others.",
     .syntax = "numkeys key... [LIMIT limit:integer]"},
    {.name = "sdiffstore",
     .run = cmd_sdiffstore,
     .arity = -3,
     .flags = kWrite | kDenyOom,
     .keys = {1, -1, 1},
     .key_uses = kSetStoreKeys,
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of members in all sets",
     .summary = "Stores the members of the first set that are in none of the others, and returns "
                "how many they are.",
     .syntax = "destination:key key#1..."},
    {.name = "sinter",
     .run = cmd_sinter,
     .arity = -2,
     .flags = kReadonly | kShares,
     .keys = {1, -1, 1},
     .key_flags = "RO access",
     .since = "1.0.0",
     .complexity = "O(N*M) at worst, where N is the size of the smallest set and M the number of "
                   "sets",
     .summary = "Returns the members that all of some sets have.",
     .syntax = "key...",
     .tips = "nondeterministic_output_order"},
    {.name = "sintercard",
     .run = cmd_sintercard,
     .arity = -3,
     .flags = kReadonly | kMovableKeys | kShares,
     .keys = {.first = 2, .last = -1, .step = 1, .count_at = 1},
     .key_flags = "RO access",
     .since = "7.0.0",
     .complexity = "O(N*M) at worst, where N is the size of the smallest set and M the number of "
                   "sets",
     .summary = "Returns how many members all of some sets have.",
     .syntax = "numkeys key... [LIMIT limit:integer]"},
    {.name = "sinterstore",
     .run = cmd_sinterstore,
     .arity = -3,
     .flags = kWrite | kDenyOom,
     .keys = {1, -1, 1},
     .key_uses = kSetStoreKeys,
     .since = "1.0.0",
     .complexity = "O(N*M) at worst, where N is the size of the smallest set and M the number of "
                   "sets",
     .summary = "Stores the members that all of some sets have, and returns how many they are.",
     .syntax = "destination:key key#1..."},
    {.name = "sunion",
     .run = cmd_sunion,
     .arity = -2,
     .flags = kReadonly,
     .keys = {1, -1, 1},
     .key_flags = "RO access",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of members in all sets",
     .summary = "Returns the members that any of some sets has.",
     .syntax = "key...",
     .tips = "nondeterministic_output_order"},
    {.name = "sunioncard",
     .run = cmd_sunioncard,
     .arity = -3,
     .flags = kReadonly | kMovableKeys,
     .keys = {.first = 2, .last = -1, .step = 1, .count_at = 1},
     .key_flags = "RO access",
     .since = "8.10.0",
     .complexity = "O(N) where N is the number of members in all sets",
     .summary = "Returns how many members the union of some sets has.",
     .syntax = "numkeys key... [APPROX] [LIMIT limit:integer]"},
    {.name = "sunionstore",
     .run = cmd_sunionstore,
     .arity = -3,
     .flags = kWrite | kDenyOom,
     .keys = {1, -1, 1},
     .key_uses = kSetStoreKeys,
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of members in all sets",
     .summary = "Stores the members that any of some sets has, and returns how many they are.",
     .syntax = "destination:key key#1..."},
};

}  // namespace

constinit const std::span<const CommandSpec> kSetAlgebraCommands =
    command_rows<kSetAlgebraRows, kSetGroup>();

}  // namespace cobnut
