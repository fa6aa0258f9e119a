// Sorted sets, element by element: ZADD, ZINCRBY, ZREM, scores and ranks. Ranges stand in
// zset_range_commands.cc, what takes or draws elements in zset_pop_commands.cc, unions and the like
// in zset_algebra_commands.cc.
#include "commands/zset/zset_commands.h"

#include <algorithm>
#include <vector>

#include "base/numbers.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/changes/effects.h"
#include "commands/command_memory.h"
#include "commands/families.h"
#include "commands/map_room.h"
#include "server_state/server.h"

namespace cobnut {

ZsetLimits zset_limits(const Context& cx) {
  const Options& options = cx.server.options.current();
  return {static_cast<size_t>(options.zset_max_listpack_entries),
          static_cast<size_t>(options.zset_max_listpack_value)};
}

namespace {

std::optional<ZsetView> zset_view(Context& cx, const Entry* entry) {
  if (!type_or_absent(cx, entry, Type::kZset)) return std::nullopt;
  return ZsetView(entry, cx.keys.expiry_cutoff_ms());
}

}  // namespace

void add_and_reply_count(Context& cx, const Key& key, const StridedArgs& members,
                         std::span<double> scores, const Zset::AddRules& rules,
                         bool count_changes) {
  auto zset = zset_to_edit(cx, key);
  if (!zset) return;
  const ZsetLimits limits = zset_limits(cx);
  int64_t added = 0, changed = 0;
  bool no_memory = false;
  size_t longest = 0;
  for (size_t i = 0; i < scores.size() && !no_memory; ++i) {
    longest = std::max(longest, members[i].size());
    const auto result = zset->add(members[i], &scores[i], rules, limits);
    added += result == Zset::Added::kNew;
    changed += result == Zset::Added::kChanged;
    no_memory = result == Zset::Added::kNoMemory;
  }
  zset->named(scores.size(), longest, limits);
  if (added + changed > 0)
    zset->commit(Event::kZadd);
  else if (zset->lost_deadlines())
    zset->commit(Event::kZpersist);
  if (no_memory) return cx.reply.error(err::kOutOfMemory);
  cx.reply.integer(count_changes ? added + changed : added);
}

std::optional<ZsetView> zset_to_read(Context& cx, const Key& key) {
  return zset_view(cx, cx.keys.read(key));
}
std::optional<ZsetView> zset_to_peek(Context& cx, const Key& key) {
  return zset_view(cx, cx.keys.look(key));
}
std::optional<Zset> zset_to_edit(Context& cx, const Key& key) {
  const Found found = cx.keys.edit(key);
  if (!type_or_absent(cx, found, Type::kZset)) return std::nullopt;
  return Zset(cx.keys.at(key), cx.keys.db(), key, found);
}

void reply_elements_header(Context& cx, size_t elements, bool with_scores) {
  cx.reply.array(with_scores && cx.reply.resp() == 2 ? 2 * elements : elements);
}

void reply_element(Context& cx, Bytes member, double score, bool with_scores) {
  if (with_scores && cx.reply.resp() > 2) cx.reply.array(2);
  cx.reply.bulk(member);
  if (with_scores) cx.reply.real(score);
}

void erase_ranks_by_name(Context& cx, Zset& zset, size_t first, size_t count, Event event) {
  std::vector<std::string> members;
  if (cx.keys.effects() != nullptr) members = zset.members(first, count);
  zset.erase_ranks(first, count);
  zset.commit(event);
  record_removed(cx, zset.key(), "ZREM", members);
}

void reply_stored(Context& cx, const Key& destination, ZsetResult& result, Event event) {
  Keyspace& keyspace = cx.keys.at(destination);
  const int db = cx.keys.db();
  if (result.size() == 0) {
    if (const Found found = cx.keys.edit(destination))
      keyspace.remove(db, destination, found, Event::kDel);
    return cx.reply.integer(0);
  }
  constexpr size_t kBytesPerElement = 48;  // its score, and its place in the tree and the index
  size_t bytes = result.size() * sizeof(double);
  for (size_t i = 0; i < result.size(); i++) bytes += result[i].member.size();
  if (!reserve_for_write(cx, bytes + result.size() * kBytesPerElement, bytes)) return;
  // The value is built first, since the result may view the destination's old members.
  std::string pack;
  const Value value = result.build(keyspace.heap(), zset_limits(cx), &pack);
  if (value_fits_map(cx, db, destination, value)) {
    const Found found = cx.keys.edit(destination);
    if (keyspace.put(db, destination, found, value, kNoExpiry, event) == WriteResult::kOk)
      return cx.reply.integer(static_cast<int64_t>(result.size()));
    cx.reply.error(err::kOutOfMemory);
  }
  if (value.collection != nullptr) keyspace.heap().discard(value.collection);
}

namespace {

// -- ZADD, ZINCRBY

struct ZaddOptions {
  Zset::AddRules rules;
  bool count_changes = false;  // CH
  size_t first = 0;            // argument of the first score
};

ZaddOptions parse_zadd(Args args) {
  ZaddOptions parsed;
  size_t i = 2;
  for (; i < args.size(); ++i) {
    const Bytes arg = args[i];
    if (arg.size() > 4) break;  // as most scores and no option
    if (equal_ignore_case(arg, "nx"))
      parsed.rules.only_new = true;
    else if (equal_ignore_case(arg, "xx"))
      parsed.rules.only_there = true;
    else if (equal_ignore_case(arg, "gt"))
      parsed.rules.only_greater = true;
    else if (equal_ignore_case(arg, "lt"))
      parsed.rules.only_less = true;
    else if (equal_ignore_case(arg, "ch"))
      parsed.count_changes = true;
    else if (equal_ignore_case(arg, "incr"))
      parsed.rules.increment = true;
    else
      break;
  }
  parsed.first = i;
  return parsed;
}

// Empty: they go together.
Bytes zadd_error(const ZaddOptions& parsed, size_t left) {
  const Zset::AddRules& rules = parsed.rules;
  if (left == 0 || left % 2 != 0) return err::kSyntax;
  if (rules.only_new && rules.only_there) return err::kNxAndXx;
  if ((rules.only_greater && (rules.only_new || rules.only_less)) ||
      (rules.only_less && rules.only_new))
    return err::kGtLtAndNx;
  if (rules.increment && left > 2) return err::kZaddIncrPairs;
  return {};
}

// One score and member, replied as INCR does: the score, or null where a rule refused it.
void add_and_reply_score(Context& cx, const Key& key, Bytes member, double score,
                         const Zset::AddRules& rules) {
  auto zset = zset_to_edit(cx, key);
  if (!zset) return;
  const ZsetLimits limits = zset_limits(cx);
  const Zset::Added added = zset->add(member, &score, rules, limits);
  zset->named(1, member.size(), limits);
  switch (added) {
    case Zset::Added::kNew:
    case Zset::Added::kChanged:
      zset->commit(Event::kZincr);
      return cx.reply.real(score);
    case Zset::Added::kSame:
      return cx.reply.real(score);
    case Zset::Added::kRefused:
      return cx.reply.null();
    case Zset::Added::kNotANumber:
      return cx.reply.error(err::kScoreNotANumber);
    case Zset::Added::kNoMemory:
      return cx.reply.error(err::kOutOfMemory);
  }
}

void cmd_zadd(Context& cx, Args args) {
  const ZaddOptions parsed = parse_zadd(args);
  const Bytes error = zadd_error(parsed, args.size() - parsed.first);
  if (!error.empty()) return cx.reply.error(error);
  const size_t pairs = (args.size() - parsed.first) / 2;
  // All scores are read before the first is used. One pair, as most requests have, needs no heap.
  double one;
  std::vector<double> more;
  if (pairs > 1) more.resize(pairs);
  double* scores = pairs > 1 ? more.data() : &one;
  for (size_t i = 0; i < pairs; ++i) {
    const std::optional<double> score = parse_double(args[parsed.first + 2 * i]);
    if (!score) return cx.reply.error(err::kNotFloat);
    scores[i] = *score;
  }
  const Key key = args.key();
  if (parsed.rules.increment)
    return add_and_reply_score(cx, key, args[parsed.first + 1], scores[0], parsed.rules);
  add_and_reply_count(cx, key, {args, parsed.first + 1, 2}, {scores, pairs}, parsed.rules,
                      parsed.count_changes);
}

void cmd_zincrby(Context& cx, Args args) {
  const std::optional<double> by = parse_double(args[2]);
  if (!by) return cx.reply.error(err::kNotFloat);
  const Key key = args.key();
  add_and_reply_score(cx, key, args[3], *by, {.increment = true});
}

void cmd_zrem(Context& cx, Args args) {
  const Key key = args.key();
  auto zset = zset_to_edit(cx, key);
  if (!zset) return;
  int64_t removed = 0;
  for (size_t i = 2; i < args.size() && zset->size() > 0; ++i) removed += zset->erase(args[i]);
  if (removed > 0) zset->commit(Event::kZrem);
  cx.reply.integer(removed);
}

// -- reads

void cmd_zcard(Context& cx, Args args) {
  const Key key = args.key();
  const auto zset = zset_to_read(cx, key);
  if (zset) cx.reply.integer(static_cast<int64_t>(zset->size()));
}

void reply_score(Context& cx, std::optional<double> score) {
  score ? cx.reply.real(*score) : cx.reply.null();
}

void cmd_zscore(Context& cx, Args args) {
  const Key key = args.key();
  const auto zset = zset_to_read(cx, key);
  if (zset) reply_score(cx, zset->score(args[2]));
}

void cmd_zmscore(Context& cx, Args args) {
  const Key key = args.key();
  const auto zset = zset_to_read(cx, key);
  if (!zset) return;
  cx.reply.array(args.size() - 2);
  for (size_t i = 2; i < args.size(); ++i) reply_score(cx, zset->score(args[i]));
}

void reply_rank(Context& cx, Args args, bool reverse) {
  if (args.size() > 4) return reply_wrong_arity(cx);
  const bool with_score = args.size() == 4;
  if (with_score && !equal_ignore_case(args[3], "withscore")) return cx.reply.error(err::kSyntax);
  const Key key = args.key();
  const auto zset = zset_to_read(cx, key);
  if (!zset) return;
  const auto ranked = zset->rank(args[2]);
  if (!ranked) return with_score ? cx.reply.null_array() : cx.reply.null();
  const size_t rank = reverse ? zset->size() - 1 - ranked->rank : ranked->rank;
  if (with_score) cx.reply.array(2);
  cx.reply.integer(static_cast<int64_t>(rank));
  if (with_score) cx.reply.real(ranked->score);
}

void cmd_zrank(Context& cx, Args args) { reply_rank(cx, args, false); }
void cmd_zrevrank(Context& cx, Args args) { reply_rank(cx, args, true); }

constexpr CommandSpec kZsetRows[] = {
    {.name = "zadd",
     .run = cmd_zadd,
     .arity = -4,
     .flags = kWrite | kDenyOom | kFast,
     .member = 3,
     .key_flags = "RW update",
     .key_flags_of = [](const Args& args) { return if_exists_with("xx", args); },
     .since = "1.2.0",
     .complexity = "O(log(N)) for each element, where N is the size of the sorted set.",
     .summary = "Adds elements to a sorted set, or gives them other scores.",
     .syntax = "key [condition@3.0.2{NX | XX}] [comparison@6.2.0{GT | LT}] [change=CH@3.0.2] "
               "[increment=INCR@3.0.2] data{score:double member}...",
     .history = "2.4.0 More than one element.\n3.0.2 XX, NX, CH and INCR.\n6.2.0 GT and LT.\n"},
    {.name = "zcard",
     .run = cmd_zcard,
     .arity = 2,
     .flags = kReadonly | kFast | kShares,
     .key_flags = "RO",
     .since = "1.2.0",
     .complexity = "O(1)",
     .summary = "Returns how many elements a sorted set has.",
     .syntax = "key"},
    {.name = "zincrby",
     .run = cmd_zincrby,
     .arity = 4,
     .flags = kWrite | kDenyOom | kFast,
     .member = 3,
     .key_flags = "RW access update",
     .since = "1.2.0",
     .complexity = "O(log(N)), where N is the size of the sorted set.",
     .summary = "Adds a number to the score of an element.",
     .syntax = "key increment:integer member"},
    {.name = "zmscore",
     .run = cmd_zmscore,
     .arity = -3,
     .flags = kReadonly | kFast | kShares,
     .member = 2,
     .key_flags = "RO access",
     .since = "6.2.0",
     .complexity = "O(N), where N is the number of members asked for.",
     .summary = "Returns the scores of some members.",
     .syntax = "key member..."},
    {.name = "zrank",
     .run = cmd_zrank,
     .arity = -3,
     .flags = kReadonly | kFast | kShares,
     .member = 2,
     .key_flags = "RO access",
     .since = "2.0.0",
     .complexity = "O(log(N)), where N is the size of the sorted set.",
     .summary = "Returns how many elements stand before a member, by ascending score.",
     .syntax = "key member [WITHSCORE]",
     .history = "7.2.0 WITHSCORE.\n"},
    {.name = "zrem",
     .run = cmd_zrem,
     .arity = -3,
     .flags = kWrite | kFast | kRemovesMembers,
     .member = 2,
     .key_flags = "RW delete",
     .since = "1.2.0",
     .complexity = "O(M*log(N)), where M is the number of members and N the size of the set.",
     .summary = "Removes members from a sorted set, and the key with the last of them.",
     .syntax = "key member...",
     .history = "2.4.0 More than one member.\n"},
    {.name = "zrevrank",
     .run = cmd_zrevrank,
     .arity = -3,
     .flags = kReadonly | kFast | kShares,
     .member = 2,
     .key_flags = "RO access",
     .since = "2.0.0",
     .complexity = "O(log(N)), where N is the size of the sorted set.",
     .summary = "Returns how many elements stand before a member, by descending score.",
     .syntax = "key member [WITHSCORE]",
     .history = "7.2.0 WITHSCORE.\n"},
    {.name = "zscore",
     .run = cmd_zscore,
     .arity = 3,
     .flags = kReadonly | kFast | kShares,
     .member = 2,
     .key_flags = "RO access",
     .since = "1.2.0",
     .complexity = "O(1)",
     .summary = "Returns the score of a member.",
     .syntax = "key member"},
};

}  // namespace

constinit const std::span<const CommandSpec> kZsetCommands = command_rows<kZsetRows, kZsetGroup>();

}  // namespace cobnut
