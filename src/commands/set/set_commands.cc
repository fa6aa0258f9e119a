// Sets: members added, removed, looked up and listed. Redis 7.0.15's replies and error texts.
#include "command_api/changes/effects.h"
#include "command_api/scan_arguments.h"
#include "command_api/scan_pace.h"
#include "commands/command_memory.h"
#include "commands/families.h"
#include "commands/set/set_support.h"

namespace cobnut {
namespace {

// False: no memory, the error is replied.
bool add_to_new_set(Context& cx, const Key& key, Found absent, std::span<const Bytes> members,
                    Event event, size_t* added) {
  Keyspace& keyspace = cx.keys.at(key);
  SetBuilder builder(keyspace.heap(), set_limits(cx));
  builder.expect(members.size());
  for (const Bytes member : members) *added += builder.add(member);
  return written(cx, builder.put(keyspace, cx.keys.db(), key, absent, event));
}

void cmd_sadd(Context& cx, Args args) {
  const Key key = args.key();
  const Found found = cx.keys.edit(key);
  if (!type_or_absent(cx, found, Type::kSet)) return;
  const std::span<const Bytes> members = args.argv().subspan(2);
  size_t added = 0;
  if (!found) {
    if (!add_to_new_set(cx, key, found, members, Event::kSadd, &added)) return;
    return cx.reply.integer(static_cast<int64_t>(added));
  }
  SetEdit set = set_edit(cx, key, found);
  set.expect(members.size());
  bool memory = true;
  for (const Bytes member : members) {
    const SetEdit::Add done = set.add(member);
    added += done == SetEdit::Add::kAdded;
    memory = done != SetEdit::Add::kNoMemory;
    if (!memory) break;
  }
  if (added > 0) memory &= set.committed(Event::kSadd);
  memory ? cx.reply.integer(static_cast<int64_t>(added)) : cx.reply.error(err::kOutOfMemory);
}

void cmd_srem(Context& cx, Args args) {
  const Key key = args.key();
  const Found found = cx.keys.edit(key);
  if (!type_or_absent(cx, found, Type::kSet)) return;
  if (!found) return cx.reply.integer(0);
  SetEdit set = set_edit(cx, key, found);
  size_t removed = 0;
  for (const Bytes member : args.argv().subspan(2)) removed += set.erase(member);
  if (removed > 0) static_cast<void>(set.committed(Event::kSrem));
  cx.reply.integer(static_cast<int64_t>(removed));
}

// The destination is changed first, since only that may fail, and announced last, as Redis does.
// Whether the member was new there; nothing: no memory, the error is replied.
std::optional<bool> add_moved(Context& cx, const Key& to, Bytes member) {
  const Found found = cx.keys.peek(to);
  if (!found) {
    size_t added = 0;
    if (!add_to_new_set(cx, to, found, {&member, 1}, Event::kNone, &added)) return std::nullopt;
    return true;
  }
  SetEdit set = set_edit(cx, to, found);
  const SetEdit::Add done = set.add(member);
  if (done == SetEdit::Add::kNoMemory) return nothing(cx, err::kOutOfMemory);
  if (done == SetEdit::Add::kPresent) return false;
  static_cast<void>(set.committed(Event::kNone));
  return true;
}

void cmd_smove(Context& cx, Args args) {
  const Key from = args.key(0);
  const Key to = args.key(1);
  const Bytes member = args[3];
  static_cast<void>(cx.keys.edit(from));  // removes what has expired; the next look changes nothing
  const Found destination = cx.keys.edit(to);
  const Found source = cx.keys.peek(from);
  if (!source) return cx.reply.integer(0);
  if (!type_or_absent(cx, source, Type::kSet) || !type_or_absent(cx, destination, Type::kSet))
    return;
  const bool there = set_view(cx, *source.entry).contains(member);
  if (!there || from.bytes == to.bytes) return cx.reply.integer(there);
  const std::optional<bool> added = add_moved(cx, to, member);
  if (!added) return;
  SetEdit set = set_edit(cx, from, cx.keys.peek(from));
  ASSERT(set.erase(member));
  static_cast<void>(set.committed(Event::kSrem));
  if (*added) cx.keys.at(to).announce(cx.keys.db(), to, Event::kSadd);
  cx.reply.integer(1);
}

// Records what SMOVE did to one of the two sets.
void record_moved(Context& cx, Args args, const Key& key, Found found) {
  const Bytes member = args[3];
  const Bytes command = set_view(cx, *found.entry).contains(member) ? "SADD" : "SREM";
  cx.keys.effects()->write(cx.keys, key, {command, key.bytes, member});
}

void cmd_sismember(Context& cx, Args args) {
  const Entry* const entry = cx.keys.read(args.key());
  if (!type_or_absent(cx, entry, Type::kSet)) return;
  cx.reply.integer(entry != nullptr && set_view(cx, *entry).contains(args[2]));
}

void cmd_smismember(Context& cx, Args args) {
  const Entry* const entry = cx.keys.read(args.key());
  if (!type_or_absent(cx, entry, Type::kSet)) return;
  const std::span<const Bytes> members = args.argv().subspan(2);
  cx.reply.array(members.size());
  for (const Bytes member : members) {
    cx.reply.integer(entry != nullptr && set_view(cx, *entry).contains(member));
  }
}

void cmd_scard(Context& cx, Args args) {
  const Entry* const entry = cx.keys.read(args.key());
  if (!type_or_absent(cx, entry, Type::kSet)) return;
  cx.reply.integer(entry != nullptr ? static_cast<int64_t>(set_view(cx, *entry).size()) : 0);
}

void cmd_smembers(Context& cx, Args args) {
  const Entry* const entry = cx.keys.read(args.key());
  if (!type_or_absent(cx, entry, Type::kSet)) return;
  if (entry == nullptr) return cx.reply.set(0);
  const SetView view = set_view(cx, *entry);
  cx.reply.set(view.living());
  view.for_each([&](const SetMember& member) { listpack::reply_bulk(cx.reply, member); });
}

void cmd_sscan(Context& cx, Args args) {
  const std::optional<uint64_t> cursor = parse_scan_cursor(args[2]);
  if (!cursor) return cx.reply.error(err::kCursor);
  const Entry* const entry = cx.keys.read(args.key());
  if (!type_or_absent(cx, entry, Type::kSet)) return;
  if (entry == nullptr) {
    reply_scan_cursor(cx, 0);
    return cx.reply.array(0);
  }
  ScanArguments options;
  if (!parse_scan_arguments(cx, args.argv().subspan(3), ScanExtra::kNone, &options)) return;
  CommandMemory memory(cx);
  std::vector<SetMember> members;
  const uint64_t next =
      scan_members(set_view(cx, *entry), *cursor, options, members, [&](const SetMember& member) {
        char digits[kIntTextMax];
        if (options.pattern.takes(member.text(digits))) memory.push(members, member);
      });
  if (!memory.finish()) return;
  reply_scan_cursor(cx, next);
  cx.reply.array(members.size());
  for (const SetMember& member : members) listpack::reply_bulk(cx.reply, member);
}

constexpr KeyUse kSmoveKeys[] = {{{1, 1, 1}, "RW access delete"},
                                 {{2, 2, 1}, {"RW insert", KeyFlags::kGrows}}};

constexpr CommandSpec kSetRows[] = {
    {.name = "sadd",
     .run = cmd_sadd,
     .arity = -3,
     .flags = kWrite | kDenyOom | kFast,
     .member = 2,
     .key_flags = "RW insert",
     .since = "1.0.0",
     .complexity = "O(N log M) where N is the number of members that are given, M the set's size",
     .summary = "Adds members to a set, or creates it.",
     .syntax = "key member...",
     .history = "2.4.0 Several members.\n"},
    {.name = "scard",
     .run = cmd_scard,
     .arity = 2,
     .flags = kReadonly | kFast | kShares,
     .key_flags = "RO",
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Returns how many members a set has.",
     .syntax = "key"},
    {.name = "sismember",
     .run = cmd_sismember,
     .arity = 3,
     .flags = kReadonly | kFast | kShares,
     .member = 2,
     .key_flags = "RO",
     .since = "1.0.0",
     .complexity = "O(log N) where N is the set's size",
     .summary = "Tells whether a member is in a set.",
     .syntax = "key member"},
    {.name = "smembers",
     .run = cmd_smembers,
     .arity = 2,
     .flags = kReadonly | kShares,
     .key_flags = "RO access",
     .since = "1.0.0",
     .complexity = "O(N) where N is the set's size",
     .summary = "Returns all members of a set.",
     .syntax = "key",
     .tips = "nondeterministic_output_order"},
    {.name = "smismember",
     .run = cmd_smismember,
     .arity = -3,
     .flags = kReadonly | kFast | kShares,
     .member = 2,
     .key_flags = "RO access",
     .since = "6.2.0",
     .complexity = "O(N log M) where N is the number of members that are given, M the set's size",
     .summary = "Tells of each of some members whether it is in a set.",
     .syntax = "key member..."},
    {.name = "smove",
     .run = cmd_smove,
     .arity = 4,
     .flags = kWrite | kFast | kMovesElement,
     .keys = {1, 2, 1},
     .key_uses = kSmoveKeys,
     .record = record_moved,
     .since = "1.0.0",
     .complexity = "O(log N) where N is the size of the larger set",
     .summary = "Moves a member from one set to another.",
     .syntax = "source:key destination:key#1 member"},
    {.name = "srem",
     .run = cmd_srem,
     .arity = -3,
     .flags = kWrite | kFast | kRemovesMembers,
     .member = 2,
     .key_flags = "RW delete",
     .since = "1.0.0",
     .complexity = "O(N log M) where N is the number of members that are given, M the set's size",
     .summary = "Removes members from a set, and the set with the last of them.",
     .syntax = "key member...",
     .history = "2.4.0 Several members.\n"},
    {.name = "sscan",
     .run = cmd_sscan,
     .arity = -3,
     .flags = kReadonly | kShares,
     .key_flags = "RO access",
     .since = "2.8.0",
     .complexity = "O(N) for a walk through all, where N is the set's size; a call visits COUNT",
     .summary = "Walks through the members of a set, some at each call.",
     .syntax = "key cursor [MATCH pattern] [COUNT count]",
     .tips = "nondeterministic_output"},
};

}  // namespace

constinit const std::span<const CommandSpec> kSetCommands = command_rows<kSetRows, kSetGroup>();

}  // namespace cobnut
