// Lists: commands that wait until there is an element. executor/waits/key_waits.h has what happens
// then.
#include "commands/families.h"
#include "commands/list/list_support.h"
#include "executor/waits/key_waits.h"

namespace cobnut {
namespace {

bool is_list(Context& cx, Args args, size_t key) {
  const Found found = cx.keys.peek(args.key(key));
  return found && found->type() == Type::kList;
}

// -- BLPOP, BRPOP

template <ListEnd kEnd>
void take_element(Context& cx, Args args, size_t at) {
  const Key key = args.key(at);
  ListValue list = list_value(cx, key, cx.keys.edit(key));
  cx.reply.array(2);
  cx.reply.bulk(key.bytes);
  listpack::reply_bulk(cx.reply, list.end(kEnd).value());
  list.pop(kEnd, 1);
  list.committed(pop_event(kEnd));
  if (Effects* const effects = cx.keys.effects())
    effects->write(cx.keys, key, {pop_command(kEnd), key.bytes});
}

template <ListEnd kEnd>
void pop_or_wait(Context& cx, Args args) {
  static constexpr KeyTaker kTaker{
      .type = Type::kList, .has_some = is_list, .take = take_element<kEnd>};
  const std::optional<int64_t> until_ms = wait_until_argument(cx, args[args.size() - 1]);
  if (until_ms) take_or_wait(cx, args, kTaker, *until_ms);
}

// -- BLMPOP

void take_elements(Context& cx, Args args, size_t key) {
  const std::optional<ListMultiPop> pop = parse_list_multi_pop(cx, args, 2);
  reply_key_and_pop(cx, args.key(key), cx.keys.edit(args.key(key)), *pop);
}

void cmd_blmpop(Context& cx, Args args) {
  static constexpr KeyTaker kTaker{.type = Type::kList, .has_some = is_list, .take = take_elements};
  if (!parse_list_multi_pop(cx, args, 2)) return;
  const std::optional<int64_t> until_ms = wait_until_argument(cx, args[1]);
  if (until_ms) take_or_wait(cx, args, kTaker, *until_ms);
}

// -- BLMOVE, BRPOPLPUSH

void take_to_other_list(Context& cx, Args args, size_t) {
  const bool by_ends = args.size() == 6;  // BLMOVE, else BRPOPLPUSH
  const ListEnd from = by_ends ? *end_argument(cx, args[3]) : ListEnd::kBack;
  const ListEnd to = by_ends ? *end_argument(cx, args[4]) : ListEnd::kFront;
  move_element(cx, args, from, to);
}

void move_or_wait(Context& cx, Args args, Bytes timeout) {
  static constexpr KeyTaker kTaker{
      .type = Type::kList, .has_some = is_list, .take = take_to_other_list, .sources = 1};
  const std::optional<int64_t> until_ms = wait_until_argument(cx, timeout);
  if (!until_ms) return;
  if (cx.client.never_waits) return take_to_other_list(cx, args, 0);  // its null is that of LMOVE
  take_or_wait(cx, args, kTaker, *until_ms);
}

void cmd_blmove(Context& cx, Args args) {
  if (end_argument(cx, args[3]) && end_argument(cx, args[4])) move_or_wait(cx, args, args[5]);
}

void cmd_brpoplpush(Context& cx, Args args) { move_or_wait(cx, args, args[3]); }

// -- BLMOVEM

ListMultiMove blmovem_arguments(Context& cx, Args args) {
  return *parse_list_multi_move(cx, args, 6);
}

size_t elements_to_move_min(Context& cx, Args args) {
  return blmovem_arguments(cx, args).count_min;
}

bool has_enough_to_move(Context& cx, Args args, size_t key) {
  return is_list(cx, args, key) &&
         list_size(cx.keys.peek(args.key(key)).entry) >= elements_to_move_min(cx, args);
}

void take_many_to_other_list(Context& cx, Args args, size_t) {
  move_elements(cx, args, blmovem_arguments(cx, args));
}

void cmd_blmovem(Context& cx, Args args) {
  static constexpr KeyTaker kTaker{.type = Type::kList,
                                   .has_some = has_enough_to_move,
                                   .take = take_many_to_other_list,
                                   .sources = 1,
                                   .elements_min = elements_to_move_min};
  if (!parse_list_multi_move(cx, args, 6)) return;
  const std::optional<int64_t> until_ms = wait_until_argument(cx, args[5]);
  if (until_ms) take_or_wait(cx, args, kTaker, *until_ms);
}

constexpr KeyUse kBlockingMoveKeys[] = {{{1, 1, 1}, "RW access delete"}, {{2, 2, 1}, "RW insert"}};

constexpr CommandSpec kListBlockingRows[] = {
    {.name = "blmove",
     .run = cmd_blmove,
     .arity = 6,
     .flags = kWrite | kDenyOom | kBlocking | kMovesElement,
     .keys = {1, 2, 1},
     .key_uses = kBlockingMoveKeys,
     .since = "6.2.0",
     .complexity = "O(1)",
     .summary =
         "Moves an element from an end of a list to an end of another, and returns it. Waits "
         "until there is one.",
     .syntax = "source:key destination:key#1 wherefrom{LEFT | RIGHT} whereto{LEFT | RIGHT} "
               "timeout:double"},
    {.name = "blmovem",
     .run = cmd_blmovem,
     .arity = -6,
     .flags = kWrite | kDenyOom | kBlocking | kMovesElement,
     .keys = {1, 2, 1},
     .key_uses = kBlockingMoveKeys,
     .since = "8.10.0",
     .complexity = "O(N) where N is the number of elements that are moved",
     .summary =
         "Moves elements from an end of a list to an end of another, and returns them. Waits "
         "until there are enough.",
     .syntax = "source:key destination:key#1 wherefrom{LEFT | RIGHT} whereto{LEFT | RIGHT} "
               "timeout:double "
               "[how-many{selector{COUNT count | EXACTLY exactly:integer} ordering{OBO | BULK}}]"},
    {.name = "blmpop",
     .run = cmd_blmpop,
     .arity = -5,
     .flags = kWrite | kBlocking | kMovableKeys | kPops,
     .keys = {.first = 3, .last = -1, .step = 1, .count_at = 2},
     .key_flags = "RW access delete",
     .since = "7.0.0",
     .complexity = "O(N+M) where N is the number of keys and M of the elements that are returned",
     .summary = "Removes and returns elements of the first list that is not empty. Waits until "
                "there is one.",
     .syntax = "timeout:double numkeys key... where{LEFT | RIGHT} [COUNT count]"},
    {.name = "blpop",
     .run = pop_or_wait<ListEnd::kFront>,
     .arity = -3,
     .flags = kWrite | kBlocking | kPops,
     .keys = {1, -2, 1},
     .key_flags = "RW access delete",
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Removes and returns the first element of the first list that is not empty. Waits "
                "until there is one.",
     .syntax = "key... timeout:double",
     .history = "6.0.0 A timeout with a fraction.\n"},
    {.name = "brpop",
     .run = pop_or_wait<ListEnd::kBack>,
     .arity = -3,
     .flags = kWrite | kBlocking | kPops,
     .keys = {1, -2, 1},
     .key_flags = "RW access delete",
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Removes and returns the last element of the first list that is not empty. Waits "
                "until there is one.",
     .syntax = "key... timeout:double",
     .history = "6.0.0 A timeout with a fraction.\n"},
    {.name = "brpoplpush",
     .run = cmd_brpoplpush,
     .arity = 4,
     .flags = kWrite | kDenyOom | kBlocking | kMovesElement,
     .keys = {1, 2, 1},
     .key_uses = kBlockingMoveKeys,
     .since = "2.2.0",
     .complexity = "O(1)",
     .summary = "Moves the last element of a list in front of another, and returns it. Waits until "
                "there is one.",
     .syntax = "source:key destination:key#1 timeout:double",
     .history = "6.0.0 A timeout with a fraction.\n",
     .deprecated_since = "6.2.0",
     .replaced_by = "`BLMOVE` with `RIGHT` and `LEFT`"},
};

}  // namespace

constinit const std::span<const CommandSpec> kListBlockingCommands =
    command_rows<kListBlockingRows, kListGroup>();

}  // namespace cobnut
