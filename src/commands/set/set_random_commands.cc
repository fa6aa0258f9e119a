// Sets: members drawn at random, each with the same probability. Redis 7.0.15's replies.
#include <algorithm>
#include <string>
#include <unordered_set>
#include <vector>

#include "command_api/changes/effects.h"
#include "commands/command_memory.h"
#include "commands/families.h"
#include "commands/repeated_draws.h"
#include "commands/set/set_support.h"
#include "types/member_expiry/live_sampler.h"

namespace cobnut {
namespace {

// The members that SPOP takes, for its record.
class Popped {
 public:
  Popped(Context& cx, const Key& key) : cx_(cx), key_(key) {}
  void add(const SetMember& member) {
    if (cx_.keys.effects() == nullptr) return;
    char digits[kIntTextMax];
    members_.emplace_back(member.text(digits));
  }
  void write() const { record_removed(cx_, key_, "SREM", members_); }

 private:
  Context& cx_;
  const Key& key_;
  std::vector<std::string> members_;
};

void pop_one(Context& cx, const Key& key) {
  const Found found = cx.keys.edit(key);
  if (!type_or_absent(cx, found, Type::kSet)) return;
  if (!found) return cx.reply.null();
  SetEdit set = set_edit(cx, key, found);
  Popped record(cx, key);
  const bool popped = set.pop([&](const SetMember& member) {
    listpack::reply_bulk(cx.reply, member);
    record.add(member);
  });
  if (!popped) return cx.reply.null();
  static_cast<void>(set.committed(Event::kSpop));
  record.write();
}

// For a set with expired members, which stay until they are reaped with their event. It takes O(n),
// as counting them does.
template <typename Reply>
void pop_living(const SetView& view, size_t count, const Reply& reply, SetEdit* set) {
  std::vector<std::string> popped;  // copies, because erasing one member moves others
  view.part(
      count,
      [&](const SetMember& member) {
        reply(member);
        popped.emplace_back(member.bytes);  // a member of a table is never stored as an integer
      },
      [](const SetMember&) {});
  for (const std::string& member : popped) ASSERT(set->erase(member));
}

void cmd_spop(Context& cx, Args args) {
  if (args.size() > 3) return cx.reply.error(err::kSyntax);
  const Key key = args.key();
  if (args.size() == 2) return pop_one(cx, key);
  const std::optional<int64_t> count = bounded_argument(cx, args[2], err::kNotPositive, 0);
  if (!count) return;
  const Found found = cx.keys.edit(key);
  if (!type_or_absent(cx, found, Type::kSet)) return;
  if (!found || *count == 0) return cx.reply.set(0);
  const SetView view = set_view(cx, *found.entry);
  const size_t living = view.living();
  const size_t popped = std::min(static_cast<size_t>(*count), living);
  if (!reserve_for_removal(cx, key, popped)) return;
  cx.reply.set(popped);
  Popped record(cx, key);
  const auto reply = [&](const SetMember& member) {
    listpack::reply_bulk(cx.reply, member);
    record.add(member);
  };
  if (popped == 0) return;
  if (popped == view.size()) {
    view.for_each(reply);
    cx.keys.at(key).announce(cx.keys.db(), key, Event::kSpop);
    return cx.keys.remove(key, found, Event::kDel);
  }
  SetEdit set = set_edit(cx, key, found);
  constexpr size_t kFewOfPopped = 5;
  const size_t left = living - popped;
  if (living < view.size()) {
    pop_living(view, popped, reply, &set);
  } else if (left * kFewOfPopped <= popped) {  // as Redis decides
    set.pop_all_but(left, reply);
  } else {
    for (size_t i = 0; i < popped; i++) ASSERT(set.pop(reply));
  }
  static_cast<void>(set.committed(Event::kSpop));
  record.write();
}

// Distinct members when they are few of many: drawn until so many are distinct.
void reply_by_drawing(Context& cx, const SetView& view, size_t count) {
  constexpr size_t kBytesPerDrawn = 48;  // a node and a bucket
  CommandMemory memory(cx);
  if (!memory.reserve(count * kBytesPerDrawn)) return;
  cx.reply.array(count);
  std::unordered_set<Bytes> drawn;  // only tables get here: their members are texts that stay
  drawn.reserve(count);
  while (drawn.size() < count) {
    const std::optional<SetMember> member = view.random();
    ASSERT(member);
    if (drawn.insert(member->bytes).second) listpack::reply_bulk(cx.reply, *member);
  }
}

void cmd_srandmember(Context& cx, Args args) {
  if (args.size() > 3) return cx.reply.error(err::kSyntax);
  const bool counted = args.size() == 3;
  int64_t count = 1;
  if (counted) {
    const std::optional<int64_t> wanted = integer_argument(cx, args[2]);
    if (!wanted) return;
    if (*wanted < -INT64_MAX) return cx.reply.error(err::kCountRange);
    count = *wanted;
  }
  const Entry* const entry = cx.keys.read(args.key());
  if (!type_or_absent(cx, entry, Type::kSet)) return;
  if (entry == nullptr) return counted ? cx.reply.array(0) : cx.reply.null();
  const SetView view = set_view(cx, *entry);
  LiveSampler<SetView, SetMember> draws(view);
  const std::optional<SetMember> any = draws.next();
  if (!counted) return any ? listpack::reply_bulk(cx.reply, *any) : cx.reply.null();
  if (!any || count == 0) return cx.reply.array(0);
  if (count < 0) {
    cx.reply.array(static_cast<size_t>(-count));
    return repeat_draws(cx, static_cast<size_t>(-count),
                        [&] { listpack::reply_bulk(cx.reply, *draws.next()); });
  }
  const size_t living = view.living();
  const size_t distinct = std::min(static_cast<size_t>(count), living);
  constexpr size_t kFewOfMany = 3;  // then a draw is rarely of one that was drawn before
  const bool draws_well = view.content().table != nullptr && living == view.size();
  if (draws_well && distinct * kFewOfMany <= living) return reply_by_drawing(cx, view, distinct);
  cx.reply.array(distinct);
  view.part(
      distinct, [&](const SetMember& member) { listpack::reply_bulk(cx.reply, member); },
      [](const SetMember&) {});
}

constexpr CommandSpec kSetRandomRows[] = {
    {.name = "spop",
     .run = cmd_spop,
     .arity = -2,
     .flags = kWrite | kFast | kPops,
     .key_flags = "RW access delete",
     .since = "1.0.0",
     .complexity = "O(N log M) where N is the number of members taken, M the set's size",
     .summary = "Takes members out of a set at random and returns them.",
     .syntax = "key [count@3.2.0]",
     .tips = "nondeterministic_output",
     .history = "3.2.0 A count.\n"},
    {.name = "srandmember",
     .run = cmd_srandmember,
     .arity = -2,
     .flags = kReadonly | kShares,
     .key_flags = "RO access",
     .since = "1.0.0",
     .complexity = "O(N log M) where N is the absolute count, M the set's size",
     .summary = "Returns members of a set, drawn at random.",
     .syntax = "key [count@2.6.0]",
     .tips = "nondeterministic_output",
     .history = "2.6.0 A count.\n"},
};

}  // namespace

constinit const std::span<const CommandSpec> kSetRandomCommands =
    command_rows<kSetRandomRows, kSetGroup>();

}  // namespace cobnut
