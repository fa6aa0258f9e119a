// Lists: changes in their middle, and the search for elements. Redis 7.0.15's replies and texts.
#include <algorithm>
#include <cstdlib>

#include "commands/command_memory.h"
#include "commands/families.h"
#include "commands/list/list_support.h"

namespace cobnut {
namespace {

void cmd_lset(Context& cx, Args args) {
  const Key key = args.key();
  const Found found = cx.keys.edit(key);
  if (!found) return cx.reply.error(err::kNoSuchKey);
  if (!type_or_absent(cx, found, Type::kList)) return;
  const std::optional<int64_t> index = integer_argument(cx, args[2]);
  if (!index || !elements_allowed(cx, args.argv().subspan(3))) return;
  ListValue list = list_value(cx, key, found);
  list.about_to_add(args[3]);
  const auto size = static_cast<int64_t>(list.size());
  if (*index >= size || *index < -size) return cx.reply.error(err::kIndexRange);
  const auto from_first = static_cast<size_t>(*index < 0 ? *index + size : *index);
  if (!list.replace(list.at(from_first), args[3])) return cx.reply.error(err::kOutOfMemory);
  list.committed(Event::kLset);
  cx.reply.ok();
}

void cmd_linsert(Context& cx, Args args) {
  const bool behind = equal_ignore_case(args[2], "after");
  if (!behind && !equal_ignore_case(args[2], "before")) return cx.reply.error(err::kSyntax);
  const Key key = args.key();
  const Found found = cx.keys.edit(key);
  if (!type_or_absent(cx, found, Type::kList)) return;
  if (!found) return cx.reply.integer(0);
  if (!elements_allowed(cx, args.argv().subspan(4))) return;
  ListValue list = list_value(cx, key, found);
  list.about_to_add(args[4]);
  const listpack::Element pivot(args[3]);
  ListCursor cursor = list.at(0);
  while (!cursor.done() && !cursor.equal(pivot)) cursor.next();
  if (cursor.done()) return cx.reply.integer(-1);
  if (!list.insert(cursor, args[4], behind)) return cx.reply.error(err::kOutOfMemory);
  list.committed(Event::kLinsert);
  cx.reply.integer(static_cast<int64_t>(list.size()));
}

void cmd_lrem(Context& cx, Args args) {
  const std::optional<int64_t> count = integer_argument(cx, args[2]);
  if (!count) return;
  if (*count == INT64_MIN) return cx.reply.error(err::kCountRange);
  const Key key = args.key();
  const Found found = cx.keys.edit(key);
  if (!type_or_absent(cx, found, Type::kList)) return;
  if (!found) return cx.reply.integer(0);
  ListValue list = list_value(cx, key, found);
  size_t limit = list.size();
  if (*count != 0) limit = std::min(limit, static_cast<size_t>(std::abs(*count)));
  const size_t removed =
      list.erase_equal(args[3], *count < 0 ? ListEnd::kBack : ListEnd::kFront, limit);
  if (removed > 0) list.committed(Event::kLrem);
  cx.reply.integer(static_cast<int64_t>(removed));
}

void cmd_ltrim(Context& cx, Args args) {
  const std::optional<int64_t> start = integer_argument(cx, args[2]);
  if (!start) return;
  const std::optional<int64_t> stop = integer_argument(cx, args[3]);
  if (!stop) return;
  const Key key = args.key();
  const Found found = cx.keys.edit(key);
  if (!type_or_absent(cx, found, Type::kList)) return;
  if (!found) return cx.reply.ok();
  ListValue list = list_value(cx, key, found);
  const auto size = static_cast<int64_t>(list.size());
  const int64_t first = std::max<int64_t>(*start < 0 ? *start + size : *start, 0);
  const int64_t last = std::min(*stop < 0 ? *stop + size : *stop, size - 1);
  const bool keeps = first <= last;
  list.pop(ListEnd::kFront, static_cast<size_t>(keeps ? first : size));
  if (keeps) list.pop(ListEnd::kBack, static_cast<size_t>(size - 1 - last));
  list.committed(Event::kLtrim);  // also when nothing was removed, as on Redis
  cx.reply.ok();
}

// -- LPOS

struct PositionOptions {
  int64_t rank = 1;
  std::optional<int64_t> count;  // 0: all
  int64_t looked_at_max = 0;     // 0: all
};

// False: an error is replied.
bool parse_position_options(Context& cx, std::span<const Bytes> argv, PositionOptions* options) {
  for (size_t i = 0; i < argv.size(); i += 2) {
    if (i + 1 == argv.size()) return failed(cx, err::kSyntax);
    const Bytes text = argv[i + 1];
    if (equal_ignore_case(argv[i], "rank")) {
      const std::optional<int64_t> rank = integer_argument(cx, text);
      if (!rank) return false;
      if (*rank == 0) return failed(cx, err::kRankZero);
      if (*rank == INT64_MIN) return failed(cx, err::kCountRange);
      options->rank = *rank;
    } else if (equal_ignore_case(argv[i], "count")) {
      options->count = bounded_argument(cx, text, err::kCountNegative, 0);
      if (!options->count) return false;
    } else if (equal_ignore_case(argv[i], "maxlen")) {
      const std::optional<int64_t> length = bounded_argument(cx, text, err::kMaxlenNegative, 0);
      if (!length) return false;
      options->looked_at_max = *length;
    } else {
      return failed(cx, err::kSyntax);
    }
  }
  return true;
}

// Calls visit(index) for the matches that the options name.
template <typename Visit>
void for_each_position(const Entry& list, size_t size, const listpack::Element& wanted,
                       const PositionOptions& options, const Visit& visit) {
  const bool forward = options.rank > 0;
  int64_t skipped = (forward ? options.rank : -options.rank) - 1;
  int64_t left = options.count ? *options.count : 1;
  if (left == 0) left = INT64_MAX;
  const size_t looked_at = options.looked_at_max == 0
                               ? size
                               : std::min(size, static_cast<size_t>(options.looked_at_max));
  ListCursor cursor(list, forward ? 0 : size - 1);
  for (size_t i = 0; i < looked_at && left > 0; i++) {
    if (cursor.equal(wanted)) {
      if (skipped > 0) {
        skipped--;
      } else {
        visit(static_cast<int64_t>(forward ? i : size - 1 - i));
        left--;
      }
    }
    forward ? cursor.next() : cursor.previous();
  }
}

void cmd_lpos(Context& cx, Args args) {
  PositionOptions options;
  if (!parse_position_options(cx, args.argv().subspan(3), &options)) return;
  const Found found = cx.keys.find(args.key());
  if (!found) return options.count ? cx.reply.array(0) : cx.reply.null();
  if (!type_or_absent(cx, found, Type::kList)) return;
  const listpack::Element wanted(args[2]);
  const size_t size = list_size(found.entry);
  CommandMemory memory(cx);
  std::vector<int64_t> positions;  // how many there are is replied first
  for_each_position(*found.entry, size, wanted, options,
                    [&](int64_t index) { memory.push(positions, index); });
  if (!memory.finish()) return;
  if (!options.count) return positions.empty() ? cx.reply.null() : cx.reply.integer(positions[0]);
  cx.reply.array(positions.size());
  for (int64_t index : positions) cx.reply.integer(index);
}

constexpr CommandSpec kListEditRows[] = {
    {.name = "linsert",
     .run = cmd_linsert,
     .arity = 5,
     .flags = kWrite | kDenyOom | kSolo,
     .key_flags = {"RW insert", KeyFlags::kIfExists},
     .since = "2.2.0",
     .complexity = "O(N) where N is the number of elements in front of the pivot",
     .summary = "Puts an element next to the first one that equals the pivot.",
     .syntax = "key where{BEFORE | AFTER} pivot element"},
    {.name = "lpos",
     .run = cmd_lpos,
     .arity = -3,
     .flags = kReadonly | kSolo,
     .key_flags = "RO access",
     .since = "6.0.6",
     .complexity = "O(N) where N is the length of the list, or MAXLEN",
     .summary = "Returns the indexes of the elements of a list that equal the given one.",
     .syntax = "key element [RANK rank:integer] [COUNT num-matches:integer] [MAXLEN len:integer]"},
    {.name = "lrem",
     .run = cmd_lrem,
     .arity = 4,
     .flags = kWrite | kSolo,
     .key_flags = "RW delete",
     .since = "1.0.0",
     .complexity = "O(N) where N is the length of the list",
     .summary = "Removes elements of a list that equal the given one.",
     .syntax = "key count element"},
    {.name = "lset",
     .run = cmd_lset,
     .arity = 4,
     .flags = kWrite | kDenyOom,
     .key_flags = {"RW update", KeyFlags::kIfExists},
     .since = "1.0.0",
     .complexity = "O(log N) where N is the length of the list",
     .summary = "Overwrites the element at an index of a list.",
     .syntax = "key index element"},
    {.name = "ltrim",
     .run = cmd_ltrim,
     .arity = 4,
     .flags = kWrite,
     .key_flags = "RW delete",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of packed nodes that are removed",
     .summary = "Removes all elements of a list but those of a range.",
     .syntax = "key start:integer stop:integer"},
};

}  // namespace

constinit const std::span<const CommandSpec> kListEditCommands =
    command_rows<kListEditRows, kListGroup>();

}  // namespace cobnut
