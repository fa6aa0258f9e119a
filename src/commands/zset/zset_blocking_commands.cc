// Sorted sets: commands that wait until there is an element. executor/waits/key_waits.h has what
// happens then.
#include "command_api/arguments.h"
#include "commands/command_memory.h"
#include "commands/families.h"
#include "commands/zset/zset_commands.h"
#include "executor/waits/key_waits.h"

namespace cobnut {
namespace {

bool has_elements(Context& cx, Args args, size_t key) {
  const Found found = cx.keys.peek(args.key(key));
  return found && found->type() == Type::kZset && has_living(*zset_to_peek(cx, args.key(key)));
}

// -- BZPOPMIN, BZPOPMAX

template <ZsetEnd kEnd>
void take_member(Context& cx, Args args, size_t at) {
  const Key key = args.key(at);
  auto zset = zset_to_edit(cx, key);
  cx.reply.array(3);
  cx.reply.bulk(key.bytes);
  reply_and_erase(cx, *zset, kEnd, slice_at_end(*zset, kEnd, 1), false);
}

template <ZsetEnd kEnd>
void zpop_or_wait(Context& cx, Args args) {
  static constexpr KeyTaker kTaker{
      .type = Type::kZset, .has_some = has_elements, .take = take_member<kEnd>};
  const std::optional<int64_t> until_ms = wait_until_argument(cx, args[args.size() - 1]);
  if (until_ms) take_or_wait(cx, args, kTaker, *until_ms);
}

// -- BZMPOP

void take_members(Context& cx, Args args, size_t at) {
  const std::optional<ZsetMultiPop> parsed = parse_zset_multi_pop(cx, args, 2);
  const Key key = args.key(at);
  auto zset = zset_to_edit(cx, key);
  if (!reserve_for_removal(cx, key, parsed->count)) return;
  cx.reply.array(2);
  cx.reply.bulk(key.bytes);
  reply_popped(cx, *zset, parsed->end, parsed->count, true);
}

void cmd_bzmpop(Context& cx, Args args) {
  static constexpr KeyTaker kTaker{
      .type = Type::kZset, .has_some = has_elements, .take = take_members};
  if (!parse_zset_multi_pop(cx, args, 2)) return;
  const std::optional<int64_t> until_ms = wait_until_argument(cx, args[1]);
  if (until_ms) take_or_wait(cx, args, kTaker, *until_ms);
}

constexpr CommandSpec kZsetBlockingRows[] = {
    {.name = "bzmpop",
     .run = cmd_bzmpop,
     .arity = -5,
     .flags = kWrite | kBlocking | kMovableKeys | kPops,
     .keys = {.first = 3, .last = -1, .step = 1, .count_at = 2},
     .key_flags = "RW access delete",
     .since = "7.0.0",
     .complexity = "O(K+M*log(N)), where K is the number of keys, M the number of elements taken "
                   "and N the size of the set.",
     .summary = "Takes elements off the lowest or highest end of the first sorted set that has "
                "any. Waits until there are some.",
     .syntax = "timeout:double numkeys key... where{MIN | MAX} [COUNT count]"},
    {.name = "bzpopmax",
     .run = zpop_or_wait<ZsetEnd::kHigh>,
     .arity = -3,
     .flags = kWrite | kBlocking | kFast | kPops,
     .keys = {1, -2, 1},
     .key_flags = "RW access delete",
     .since = "5.0.0",
     .complexity = "O(log(N)), where N is the size of the sorted set.",
     .summary = "Takes the element with the highest score off the first sorted set that has any. "
                "Waits until there is one.",
     .syntax = "key... timeout:double",
     .history = "6.0.0 A timeout with a fraction.\n"},
    {.name = "bzpopmin",
     .run = zpop_or_wait<ZsetEnd::kLow>,
     .arity = -3,
     .flags = kWrite | kBlocking | kFast | kPops,
     .keys = {1, -2, 1},
     .key_flags = "RW access delete",
     .since = "5.0.0",
     .complexity = "O(log(N)), where N is the size of the sorted set.",
     .summary = "Takes the element with the lowest score off the first sorted set that has any. "
                "Waits until there is one.",
     .syntax = "key... timeout:double",
     .history = "6.0.0 A timeout with a fraction.\n"},
};

}  // namespace

constinit const std::span<const CommandSpec> kZsetBlockingCommands =
    command_rows<kZsetBlockingRows, kZsetGroup>();

}  // namespace cobnut
