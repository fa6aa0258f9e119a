// Lists: commands of several lists. Redis 7.0.15's replies and error texts. LMOVEM follows the
// manual of Redis 8.10.
#include <algorithm>
#include <string>
#include <vector>

#include "base/numbers.h"
#include "commands/command_memory.h"
#include "commands/families.h"
#include "commands/list/list_support.h"
#include "commands/map_room.h"

namespace cobnut {
namespace {

// A long move is recorded as several pushes of at most so many elements.
constexpr size_t kElementsPerRecordMax = 1024;

// Copies of the elements at one end of a list, nearest first. They outlive changes of the list.
class CopiedElements {
 public:
  // They are incomplete if `memory` refuses them.
  CopiedElements(const ListValue& list, ListEnd end, size_t count, CommandMemory& memory) {
    if (!memory.take(count * (sizeof(size_t) + sizeof(Bytes)))) return;
    std::vector<size_t> sizes(count);
    ListCursor cursor = list.end(end);
    for (size_t& size : sizes) {
      char digits[kIntTextMax];
      const Bytes element = cursor.value().text(digits);
      if (!memory.take(2 * element.size())) return;  // The string doubles.
      joined_ += element;
      size = element.size();
      end == ListEnd::kFront ? cursor.next() : cursor.previous();
    }
    elements_.reserve(count);
    for (const char* at = joined_.data(); const size_t size : sizes) {
      elements_.emplace_back(at, size);
      at += size;
    }
  }
  CopiedElements(const CopiedElements&) = delete;
  CopiedElements& operator=(const CopiedElements&) = delete;

  Bytes joined() const { return joined_; }
  std::span<const Bytes> elements() const { return elements_; }
  void reverse() { std::ranges::reverse(elements_); }

 private:
  std::string joined_;
  std::vector<Bytes> elements_;
};

// Returns false if memory runs out. The error is replied then.
bool push_moved(Context& cx, const Key& key, ListEnd end, std::span<const Bytes> elements) {
  ListValue list = list_value(cx, key, cx.keys.edit(key));
  if (!list.push(end, elements)) return failed(cx, err::kOutOfMemory);
  list.committed(push_event(end));
  Effects* const effects = cx.keys.effects();
  while (effects != nullptr && !elements.empty()) {
    const auto some = elements.first(std::min(elements.size(), kElementsPerRecordMax));
    std::vector<Bytes> argv = {push_command(end), key.bytes};
    argv.insert(argv.end(), some.begin(), some.end());
    effects->write(cx.keys, key, argv);
    elements = elements.subspan(some.size());
  }
  return true;
}

void pop_moved(Context& cx, const Key& key, ListEnd end, size_t count, Event event) {
  ListValue list = list_value(cx, key, cx.keys.edit(key));
  list.pop(end, count);
  list.committed(event);
  if (Effects* const effects = cx.keys.effects())
    effects->write(cx.keys, key,
                   {pop_command(end), key.bytes, to_text(static_cast<int64_t>(count))});
}

// Replaces elements at one end of a list by as many others. The list is never empty in between,
// also not in a replay of the records, since the key would lose its TTL.
bool replace_end(Context& cx, const Key& key, ListEnd end, std::span<const Bytes> elements) {
  if (elements.size() < list_size(cx.keys.edit(key).entry)) {
    pop_moved(cx, key, end, elements.size(), pop_event(end));
    return push_moved(cx, key, end, elements);
  }
  if (!push_moved(cx, key, end, elements)) return false;
  const ListEnd other_end = end == ListEnd::kFront ? ListEnd::kBack : ListEnd::kFront;
  pop_moved(cx, key, other_end, elements.size(), pop_event(end));
  return true;
}

}  // namespace

void move_element(Context& cx, Args args, ListEnd from, ListEnd to) {
  const Key source_key = args.key(0), target_key = args.key(1);
  cx.keys.edit(source_key);  // an expired key is removed, which would invalidate the other's entry
  Found target_found = cx.keys.edit(target_key);
  const Found source_found = cx.keys.edit(source_key);
  if (!source_found) return cx.reply.null();
  if (!type_or_absent(cx, source_found, Type::kList)) return;
  if (!type_or_absent(cx, target_found, Type::kList)) return;
  // A copy, as both lists are about to move: up to 15 bytes without an allocation.
  char digits[kIntTextMax];
  const std::string moved(list_value(cx, source_key, source_found).end(from).value().text(digits));
  const Bytes element = moved;
  const int db = cx.keys.db();
  if (enters_limited_map(cx, db, source_key, db, target_key) &&
      !value_fits_map(cx, db, target_key, {.bytes = element}))
    return;
  const bool same = source_key.bytes == target_key.bytes;
  ListValue target = list_value(cx, target_key, target_found);
  if (!(same ? target.rotate(from, to, element) : target.push(to, {&element, 1})))
    return cx.reply.error(err::kOutOfMemory);
  target.committed(push_event(to));
  // The target may have moved its entry.
  ListValue source = list_value(cx, source_key, cx.keys.edit(source_key));
  if (!same) source.pop(from, 1);
  source.committed(pop_event(from));
  if (Effects* const effects = cx.keys.effects()) {
    effects->write(cx.keys, target_key, {push_command(to), target_key.bytes, element});
    effects->write(cx.keys, source_key, {pop_command(from), source_key.bytes});
  }
  cx.reply.bulk(element);
}

std::optional<ListMultiMove> parse_list_multi_move(Context& cx, Args args, size_t count_at) {
  const std::optional<ListEnd> from = end_argument(cx, args[3]);
  const std::optional<ListEnd> to = from ? end_argument(cx, args[4]) : std::nullopt;
  if (!to) return std::nullopt;
  const std::span<const Bytes> argv = args.argv().subspan(count_at);
  if (argv.empty()) return ListMultiMove{.from = *from, .to = *to};
  if (argv.size() != 3 || !has_option(argv.first(1), {"count", "exactly"}))
    return nothing(cx, err::kSyntax);
  const std::optional<int64_t> count = parse_int(argv[1]);
  if (!count || *count <= 0) return nothing(cx, err::kCountPositive);
  if (!has_option(argv.last(1), {"obo", "bulk"})) return nothing(cx, err::kSyntax);
  const auto count_max = static_cast<size_t>(*count);
  return ListMultiMove{.from = *from,
                       .to = *to,
                       .count_min = equal_ignore_case(argv[0], "exactly") ? count_max : 1,
                       .count_max = count_max,
                       .keeps_order = equal_ignore_case(argv[2], "bulk")};
}

void move_elements(Context& cx, Args args, const ListMultiMove& move) {
  const Key source_key = args.key(0), target_key = args.key(1);
  const Found source_found = cx.keys.edit(source_key);
  if (!type_or_absent(cx, source_found, Type::kList)) return;
  const size_t count = std::min(move.count_max, list_size(source_found.entry));
  if (count < move.count_min) return cx.reply.null_array();
  CommandMemory memory(cx);
  CopiedElements moved(list_value(cx, source_key, source_found), move.from, count, memory);
  const size_t bytes = moved.joined().size() + count * sizeof(uint64_t);
  if (!memory.finish() || !reserve_for_write(cx, bytes, bytes)) return;
  if (!type_or_absent(cx, cx.keys.edit(target_key), Type::kList)) return;
  const int db = cx.keys.db();
  if (enters_limited_map(cx, db, source_key, db, target_key) &&
      !value_fits_map(cx, db, target_key, {.bytes = moved.joined()}))
    return;
  // Pushing one by one at the end that they came from would turn the elements around.
  if (move.keeps_order && move.from == move.to) moved.reverse();
  if (source_key.bytes == target_key.bytes && move.from == move.to) {
    if (!replace_end(cx, source_key, move.to, moved.elements())) return;
  } else {
    if (!push_moved(cx, target_key, move.to, moved.elements())) return;
    pop_moved(cx, source_key, move.from, count, pop_event(move.from));
  }
  if (move.to == ListEnd::kFront) moved.reverse();  // the reply has the order of the target
  cx.reply.array(count);
  for (const Bytes element : moved.elements()) cx.reply.bulk(element);
}

std::optional<ListMultiPop> parse_list_multi_pop(Context& cx, Args args, size_t at) {
  const std::optional<int64_t> keys = parse_int(args[at]);
  if (!keys || *keys <= 0) return nothing(cx, err::kNumkeysNotPositive);
  if (*keys >= static_cast<int64_t>(args.size() - at) - 1) return nothing(cx, err::kSyntax);
  const std::span<const Bytes> argv = args.argv().subspan(at + static_cast<size_t>(*keys) + 1);
  const std::optional<ListEnd> end = end_argument(cx, argv[0]);
  if (!end) return std::nullopt;
  if (argv.size() == 1) return ListMultiPop{*end};
  if (argv.size() < 3 || !equal_ignore_case(argv[1], "count")) return nothing(cx, err::kSyntax);
  const std::optional<int64_t> count = parse_int(argv[2]);
  if (!count || *count <= 0) return nothing(cx, err::kCountPositive);
  if (argv.size() > 3) return nothing(cx, err::kSyntax);
  return ListMultiPop{*end, static_cast<size_t>(*count)};
}

void reply_key_and_pop(Context& cx, const Key& key, Found found, const ListMultiPop& pop) {
  ListValue list = list_value(cx, key, found);
  cx.reply.array(2);
  cx.reply.bulk(key.bytes);
  reply_and_pop(cx, list, pop.end, std::min(pop.count, list.size()));
}

namespace {

void cmd_lmove(Context& cx, Args args) {
  const std::optional<ListEnd> from = end_argument(cx, args[3]);
  if (!from) return;
  const std::optional<ListEnd> to = end_argument(cx, args[4]);
  if (!to) return;
  move_element(cx, args, *from, *to);
}

void cmd_lmovem(Context& cx, Args args) {
  const std::optional<ListMultiMove> move = parse_list_multi_move(cx, args, 5);
  if (move) move_elements(cx, args, *move);
}

void cmd_rpoplpush(Context& cx, Args args) {
  move_element(cx, args, ListEnd::kBack, ListEnd::kFront);
}

void cmd_lmpop(Context& cx, Args args) {
  const std::optional<ListMultiPop> pop = parse_list_multi_pop(cx, args, 1);
  if (!pop) return;
  for (size_t i = 0; i < args.key_count(); i++) {
    const Found found = cx.keys.edit(args.key(i));
    if (!type_or_absent(cx, found, Type::kList)) return;
    if (found) return reply_key_and_pop(cx, args.key(i), found, *pop);
  }
  cx.reply.null_array();
}

constexpr KeyUse kMoveKeys[] = {{{1, 1, 1}, "RW access delete"}, {{2, 2, 1}, "RW insert"}};

constexpr CommandSpec kListMoveRows[] = {
    {.name = "lmove",
     .run = cmd_lmove,
     .arity = 5,
     .flags = kWrite | kDenyOom | kMovesElement,
     .keys = {1, 2, 1},
     .key_uses = kMoveKeys,
     .since = "6.2.0",
     .complexity = "O(1)",
     .summary = "Moves an element from an end of a list to an end of another, and returns it.",
     .syntax = "source:key destination:key#1 wherefrom{LEFT | RIGHT} whereto{LEFT | RIGHT}"},
    {.name = "lmovem",
     .run = cmd_lmovem,
     .arity = -5,
     .flags = kWrite | kDenyOom | kMovesElement,
     .keys = {1, 2, 1},
     .key_uses = kMoveKeys,
     .since = "8.10.0",
     .complexity = "O(N) where N is the number of elements that are moved",
     .summary = "Moves elements from an end of a list to an end of another, and returns them.",
     .syntax = "source:key destination:key#1 wherefrom{LEFT | RIGHT} whereto{LEFT | RIGHT} "
               "[how-many{selector{COUNT count | EXACTLY exactly:integer} ordering{OBO | BULK}}]"},
    {.name = "lmpop",
     .run = cmd_lmpop,
     .arity = -4,
     .flags = kWrite | kMovableKeys | kPops,
     .keys = {.first = 2, .last = 0, .step = 1, .count_at = 1},
     .key_flags = "RW access delete",
     .since = "7.0.0",
     .complexity = "O(N+M) where N is the number of keys and M of the elements that are returned",
     .summary = "Removes and returns elements of the first list that is not empty.",
     .syntax = "numkeys key... where{LEFT | RIGHT} [COUNT count]"},
    {.name = "rpoplpush",
     .run = cmd_rpoplpush,
     .arity = 3,
     .flags = kWrite | kDenyOom | kMovesElement,
     .keys = {1, 2, 1},
     .key_uses = kMoveKeys,
     .since = "1.2.0",
     .complexity = "O(1)",
     .summary = "Moves the last element of a list in front of another, and returns it.",
     .syntax = "source:key destination:key#1",
     .deprecated_since = "6.2.0",
     .replaced_by = "`LMOVE` with `RIGHT` and `LEFT`"},
};

}  // namespace

constinit const std::span<const CommandSpec> kListMoveCommands =
    command_rows<kListMoveRows, kListGroup>();

}  // namespace cobnut
