#include "command_api/arguments.h"

#include <algorithm>
#include <cmath>

#include "base/clock.h"
#include "base/numbers.h"
#include "base/text.h"

namespace cobnut {

std::optional<int64_t> integer_argument(Context& cx, Bytes text, Bytes error) {
  const std::optional<int64_t> value = parse_int(text);
  if (!value) cx.reply.error(error);
  return value;
}

std::optional<int64_t> bounded_argument(Context& cx, Bytes text, Bytes error, int64_t least,
                                        int64_t most) {
  const std::optional<int64_t> value = parse_int(text);
  return value && *value >= least && *value <= most ? value : nothing(cx, error);
}

std::optional<int64_t> database_number(Context& cx, Bytes text, Bytes malformed) {
  const std::optional<int64_t> value =
      integer_argument(cx, text, malformed.empty() ? err::kNotInteger : malformed);
  if (!value || (*value >= INT32_MIN && *value <= INT32_MAX)) return value;
  return nothing(cx, malformed.empty() ? err::kIntRange : malformed);
}

bool has_option(std::span<const Bytes> argv, std::initializer_list<Bytes> options) {
  return std::ranges::find_first_of(argv, options, equal_ignore_case) != argv.end();
}

KeyFlags if_exists_with(Bytes option, const Args& args) {
  for (size_t i = 2; i < args.size(); i++) {
    if (equal_ignore_case(args[i], option)) return KeyFlags::kIfExists;
    if (!has_option(args.argv().subspan(i, 1), {"ch", "gt", "lt", "incr"})) break;
  }
  return {};
}

KeyFlags needs_old_unless_replaced(const Args& args) {
  return has_option(args.argv().subspan(3), {"replace"}) ? 0 : KeyFlags::kNeedsOld;
}

bool expiry_option(Bytes name, ExpiryArgument* argument) {
  struct Option {
    Bytes name;
    int64_t scale;
    bool relative;
  };
  constexpr Option kOptions[] = {
      {"ex", 1000, true}, {"px", 1, true}, {"exat", 1000, false}, {"pxat", 1, false}};
  for (const Option& option : kOptions) {
    if (!equal_ignore_case(name, option.name)) continue;
    argument->scale = option.scale;
    argument->relative = option.relative;
    return true;
  }
  return false;
}

std::optional<int64_t> expiry_argument(Context& cx, const ExpiryArgument& argument) {
  const std::optional<int64_t> time = integer_argument(cx, argument.text);
  if (!time) return std::nullopt;
  int64_t expiry_ms = 0;
  if (*time <= 0 || __builtin_mul_overflow(*time, argument.scale, &expiry_ms) ||
      __builtin_add_overflow(expiry_ms, argument.relative ? cx.keys.now_ms() : 0, &expiry_ms)) {
    reply_invalid_expire_time(cx);
    return std::nullopt;
  }
  return expiry_ms;
}

std::optional<int64_t> timeout_argument(Context& cx, Bytes text) {
  const std::optional<int64_t> timeout_ms = integer_argument(cx, text, err::kTimeoutNotInteger);
  if (!timeout_ms) return std::nullopt;
  // As on Redis, a time may not end after the last one that its clock can show.
  const bool fits = *timeout_ms <= INT64_MAX - cx.keys.now_ms();
  if (*timeout_ms >= 0 && fits) return timeout_ms;
  return nothing(cx, fits ? err::kTimeoutNegative : err::kTimeoutRange);
}

int64_t wait_until(int64_t timeout_ms) {
  return timeout_ms == 0 ? INT64_MAX : add_ms(monotonic_clock_ms(), timeout_ms);
}

std::optional<int64_t> wait_until_argument(Context& cx, Bytes seconds) {
  const std::optional<long double> number = parse_long_double(seconds);
  if (!number) return nothing(cx, err::kTimeoutNotFloat);
  const long double ms = std::ceil(*number * 1000);
  if (ms > static_cast<long double>(INT64_MAX - cx.keys.now_ms()))
    return nothing(cx, err::kTimeoutRange);
  if (ms < 0) return nothing(cx, err::kTimeoutNegative);
  return wait_until(static_cast<int64_t>(ms));
}

int64_t add_ms(int64_t time_ms, int64_t more_ms) {
  int64_t sum = 0;
  return __builtin_add_overflow(time_ms, more_ms, &sum) ? INT64_MAX : sum;
}

void reply_subcommand_syntax(Context& cx, Args args) {
  constexpr int kShownMax = 128;  // bytes, as Redis
  const std::string container = to_upper(cx.spec.name.substr(0, cx.spec.name.find('|')));
  cx.reply.error_format(err::kSubcommandSyntax, std::min(shown_size(args[1]), kShownMax),
                        args[1].data(), container.c_str());
}

void reply_invalid_expire_time(Context& cx) {
  cx.reply.error_format(err::kExpireTime, static_cast<int>(cx.spec.name.size()),
                        cx.spec.name.data());
}

void reply_wrong_arity(Context& cx) {
  cx.reply.error_format(err::kWrongArity, static_cast<int>(cx.spec.name.size()),
                        cx.spec.name.data());
}

void reply_help(Context& cx, std::span<const Bytes> lines) {
  const Bytes container = cx.spec.name.substr(0, cx.spec.name.find('|'));
  cx.reply.array(lines.size() + 3);
  cx.reply.simple(to_upper(container) +
                  " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:");
  for (Bytes line : lines) cx.reply.simple(line);
  cx.reply.simple("HELP");
  cx.reply.simple("    Prints this help.");
}

}  // namespace cobnut
