// What the list commands share. Each of them writes the error reply itself and returns nothing or
// false then.
#pragma once

#include <optional>

#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/changes/effects.h"
#include "commands/listpack_reply.h"
#include "server_state/server.h"
#include "types/list/list_value.h"

namespace cobnut {

// REQUIRES: `found` is of `key`: a list, or absent.
inline ListValue list_value(Context& cx, const Key& key, Found found) {
  return {cx.keys.at(key), cx.keys.db(), key, found,
          List::limit_of(cx.server.options.current().list_max_listpack_size)};
}

inline std::optional<ListEnd> end_argument(Context& cx, Bytes arg) {
  if (equal_ignore_case(arg, "left")) return ListEnd::kFront;
  if (equal_ignore_case(arg, "right")) return ListEnd::kBack;
  return nothing(cx, err::kSyntax);
}

// Elements that a node could not hold, should proto-max-bulk-len be above 1 GiB.
inline bool elements_allowed(Context& cx, std::span<const Bytes> elements) {
  for (Bytes element : elements) {
    if (element.size() <= listpack::kTextMax) continue;
    return failed(cx, err::kStringTooLong);
  }
  return true;
}

inline Event pop_event(ListEnd end) { return end == ListEnd::kFront ? Event::kLpop : Event::kRpop; }
inline Event push_event(ListEnd end) {
  return end == ListEnd::kFront ? Event::kLpush : Event::kRpush;
}
inline Bytes pop_command(ListEnd end) { return end == ListEnd::kFront ? "LPOP" : "RPOP"; }
inline Bytes push_command(ListEnd end) { return end == ListEnd::kFront ? "LPUSH" : "RPUSH"; }

// The array of `count` elements from an end on, nearest first, which then are removed.
inline void reply_and_pop(Context& cx, ListValue& list, ListEnd end, size_t count) {
  cx.reply.array(count);
  if (count == 0) return;
  ListCursor cursor = list.end(end);
  for (size_t i = 0; i < count; i++) {
    listpack::reply_bulk(cx.reply, cursor.value());
    end == ListEnd::kFront ? cursor.next() : cursor.previous();
  }
  list.pop(end, count);
  list.committed(pop_event(end));
  if (Effects* const effects = cx.keys.effects())
    effects->write(cx.keys, list.key(),
                   {pop_command(end), list.key().bytes, to_text(static_cast<int64_t>(count))});
}

// LMOVE, of its first key and its second.
void move_element(Context& cx, Args args, ListEnd from, ListEnd to);

// The arguments of LMOVEM and BLMOVEM.
struct ListMultiMove {
  ListEnd from = ListEnd::kFront, to = ListEnd::kFront;
  size_t count_min = 1, count_max = 1;
  bool keeps_order = true;  // BULK
};
// `count_at` is the index of COUNT or EXACTLY, if the request has one.
std::optional<ListMultiMove> parse_list_multi_move(Context& cx, Args args, size_t count_at);
void move_elements(Context& cx, Args args, const ListMultiMove& move);

// "numkeys key ... LEFT|RIGHT [COUNT count]", from argument `at` on.
struct ListMultiPop {
  ListEnd end = ListEnd::kFront;
  size_t count = 1;
};
std::optional<ListMultiPop> parse_list_multi_pop(Context& cx, Args args, size_t at);
void reply_key_and_pop(Context& cx, const Key& key, Found found, const ListMultiPop& pop);

}  // namespace cobnut
