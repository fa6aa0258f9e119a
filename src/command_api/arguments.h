// Reads numbers and times from the arguments of a command, and checks the type of its keys. On a
// mistake each function writes the error reply itself, and returns nothing (or false).
// The parts of replies that many commands write are here too.
#pragma once

#include <concepts>
#include <cstdint>
#include <optional>

#include "base/errors.h"
#include "command_api/command.h"

namespace cobnut {

// An error reply, and what a function that failed returns.
inline bool failed(Context& cx, Bytes error) {
  cx.reply.error(error);
  return false;
}
inline std::nullopt_t nothing(Context& cx, Bytes error) {
  cx.reply.error(error);
  return std::nullopt;
}

std::optional<int64_t> integer_argument(Context& cx, Bytes text, Bytes error = err::kNotInteger);
// The same, but a number outside of [least, most] gets the error too.
std::optional<int64_t> bounded_argument(Context& cx, Bytes text, Bytes error, int64_t least,
                                        int64_t most = INT64_MAX);
// Reads a 32-bit number, without checking that the database exists. `malformed` is the error for
// text that is no such number; if it is empty, Redis's usual errors are used.
std::optional<int64_t> database_number(Context& cx, Bytes text, Bytes malformed = {});
// Whether one of the arguments is one of the options, in any case.
bool has_option(std::span<const Bytes> argv, std::initializer_list<Bytes> options);
// For CommandSpec::key_flags_of: kIfExists if the option stands after the key, before any data.
KeyFlags if_exists_with(Bytes option, const Args& args);
// The same: kNeedsOld, unless the request has the option REPLACE.
KeyFlags needs_old_unless_replaced(const Args& args);
// The positive time of SETEX, SET EX and the like. `scale` is 1000 for seconds and 1 for
// milliseconds. It is relative to the command's time, or else a Unix time.
struct ExpiryArgument {
  Bytes text;
  int64_t scale = 1;
  bool relative = false;
};
// If `name` is EX, PX, EXAT or PXAT, sets `scale` and `relative` and returns true.
bool expiry_option(Bytes name, ExpiryArgument* argument);
std::optional<int64_t> expiry_argument(Context& cx, const ExpiryArgument& argument);
// How long a command may wait, in milliseconds, not negative.
std::optional<int64_t> timeout_argument(Context& cx, Bytes text);
// Returns the deadline of a blocking command in monotonic ms. A timeout of zero never ends.
int64_t wait_until(int64_t timeout_ms);
// The same from seconds, which may have a fraction: BLPOP.
std::optional<int64_t> wait_until_argument(Context& cx, Bytes seconds);
int64_t add_ms(int64_t time_ms, int64_t more_ms);  // INT64_MAX rather than overflow
// The error for a subcommand with too many arguments, if its arity is only a minimum.
void reply_subcommand_syntax(Context& cx, Args args);
void reply_invalid_expire_time(Context& cx);
void reply_wrong_arity(Context& cx);
// The reply of "OBJECT HELP" and the like: the container's name, then `lines`, then HELP itself.
void reply_help(Context& cx, std::span<const Bytes> lines);
// The row of such a subcommand. Without `since` it has that of its group.
template <const auto& kLines>
constexpr CommandSpec help_row(Bytes name, Bytes summary, Bytes since = {}) {
  return {.name = name,
          .run = [](Context& cx, Args) { reply_help(cx, kLines); },
          .arity = 2,
          .flags = kLoading | kStale,
          .since = since,
          .complexity = "O(1)",
          .summary = summary};
}

// Replies WRONGTYPE and returns false if the key has another type. An absent key is fine.
inline bool type_or_absent(Context& cx, const Entry* entry, Type type) {
  if (entry == nullptr || entry->type() == type) return true;
  cx.reply.error(err::kWrongType);
  return false;
}
inline bool type_or_absent(Context& cx, Found found, Type type) {
  return type_or_absent(cx, found.entry, type);
}
inline bool string_or_absent(Context& cx, const Entry* entry) {
  return type_or_absent(cx, entry, Type::kString);
}
inline bool string_or_absent(Context& cx, Found found) { return string_or_absent(cx, found.entry); }
// Replies OOM and returns false if the write has failed.
inline bool written(Context& cx, WriteResult result) {
  if (result == WriteResult::kOk) return true;
  cx.reply.error(err::kOutOfMemory);
  return false;
}

// How many bytes of a client's argument an error repeats. An int, as "%.*s" needs it.
inline int shown_size(Bytes arg) {
  constexpr size_t kShownMax = 1 << 20;  // bytes; Redis repeats all of it
  return static_cast<int>(arg.size() < kShownMax ? arg.size() : kShownMax);
}

// A name and its value in a map.
inline void reply_pair(Reply& reply, Bytes name, Bytes text) {
  reply.bulk(name);
  reply.bulk(text);
}
void reply_pair(Reply& reply, Bytes name, std::integral auto number) {
  reply.bulk(name);
  reply.integer(static_cast<int64_t>(number));
}

void reply_bulk_array(Reply& reply, const auto& texts) {
  reply.array(texts.size());
  for (const Bytes text : texts) reply.bulk(text);
}
void reply_bulk_set(Reply& reply, const auto& texts) {
  reply.set(texts.size());
  for (const Bytes text : texts) reply.bulk(text);
}

}  // namespace cobnut
