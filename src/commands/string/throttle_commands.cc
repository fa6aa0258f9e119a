// CL.THROTTLE, the rate limiter of Dragonfly and redis-cell. It uses the generic cell rate
// algorithm (GCRA): a token bucket whose only state is the time at which it is full again.
//
// The key holds that Unix time in nanoseconds as a string, and expires then. So an absent key is a
// full bucket, and the record is a SET that every replica understands.
#include <algorithm>

#include "base/numbers.h"
#include "command_api/arguments.h"
#include "command_api/changes/effects.h"
#include "commands/families.h"

namespace cobnut {
namespace {

constexpr int64_t kNsPerMs = 1'000'000;
constexpr int64_t kNsPerSecond = 1'000'000'000;

int64_t divide_up(int64_t value, int64_t unit) { return value / unit + (value % unit > 0 ? 1 : 0); }

struct ThrottleRequest {
  int64_t limit;     // the tokens of a full bucket
  int64_t token_ns;  // the time in which one token comes back
  int64_t quantity;  // the tokens to take
};

struct ThrottleOutcome {
  bool is_limited;
  int64_t refill_ns;           // until the bucket is full
  int64_t retry_seconds = -1;  // -1: the request is allowed, or never will be
};

// `refill_ns` may exceed that of an empty bucket, since each request brings its own limit.
ThrottleOutcome take_tokens(const ThrottleRequest& request, int64_t refill_ns) {
  if (request.quantity > request.limit) return {.is_limited = true, .refill_ns = refill_ns};
  const int64_t wait_ns = refill_ns - (request.limit - request.quantity) * request.token_ns;
  if (wait_ns > 0) {
    return {.is_limited = true,
            .refill_ns = refill_ns,
            .retry_seconds = divide_up(wait_ns, kNsPerSecond)};
  }
  return {.is_limited = false, .refill_ns = refill_ns + request.quantity * request.token_ns};
}

// Returns nothing after an error reply. ENSURES: now_ns + limit * token_ns fits into int64_t.
std::optional<ThrottleRequest> parse_throttle(Context& cx, std::span<const Bytes> argv,
                                              int64_t now_ns) {
  int64_t numbers[] = {0, 0, 0, 1};  // the quantity is optional
  if (argv.size() > std::size(numbers)) return nothing(cx, err::kSyntax);
  for (size_t i = 0; i < argv.size(); i++) {
    numbers[i] = parse_int(argv[i]).value_or(-1);
    if (numbers[i] < 0) return nothing(cx, err::kNotInteger);
  }
  const auto [max_burst, count, period_seconds, quantity] = numbers;
  __extension__ using Wide = __int128;
  const Wide token_ns = count == 0 ? 0 : Wide{period_seconds} * kNsPerSecond / count;
  if (token_ns == 0) return nothing(cx, err::kThrottleRate);
  if (max_burst >= (INT64_MAX - now_ns) / token_ns) return nothing(cx, err::kThrottleRefill);
  return ThrottleRequest{
      .limit = max_burst + 1, .token_ns = static_cast<int64_t>(token_ns), .quantity = quantity};
}

// Returns false after an error reply.
bool store_full_time(Context& cx, const Key& key, Found found, int64_t full_ns) {
  const int64_t expiry_ms = divide_up(full_ns, kNsPerMs);
  if (!written(cx, cx.keys.put(key, found, integer_value(full_ns), expiry_ms, Event::kSet)))
    return false;
  cx.keys.at(key).announce(cx.keys.db(), key, Event::kExpire);
  return true;
}

void reply_throttle(Context& cx, const ThrottleRequest& request, const ThrottleOutcome& outcome) {
  const int64_t tokens_missing = divide_up(outcome.refill_ns, request.token_ns);
  cx.reply.array(5);
  cx.reply.integer(outcome.is_limited ? 1 : 0);
  cx.reply.integer(request.limit);
  cx.reply.integer(std::max<int64_t>(request.limit - tokens_missing, 0));
  cx.reply.integer(outcome.retry_seconds);
  cx.reply.integer(divide_up(outcome.refill_ns, kNsPerSecond));
}

void cmd_cl_throttle(Context& cx, Args args) {
  const int64_t now_ns = cx.keys.now_ms() * kNsPerMs;
  const std::optional<ThrottleRequest> request = parse_throttle(cx, args.argv().subspan(2), now_ns);
  if (!request) return;
  const Key key = args.key();
  const Found found = cx.keys.edit(key);
  if (!string_or_absent(cx, found)) return;
  TextBuffer buffer;
  const std::optional<int64_t> full_ns = found ? integer_argument(cx, found->text(buffer)) : now_ns;
  if (!full_ns) return;
  const ThrottleOutcome outcome = take_tokens(*request, std::max(*full_ns, now_ns) - now_ns);
  const bool has_taken = !outcome.is_limited && request->quantity > 0;
  if (has_taken && !store_full_time(cx, key, found, now_ns + outcome.refill_ns)) return;
  reply_throttle(cx, *request, outcome);
}

constexpr CommandSpec kThrottleRows[] = {
    {.name = "cl.throttle",
     .run = cmd_cl_throttle,
     .arity = -5,
     .flags = kWrite | kDenyOom | kFast | kCountsFromNow,
     .key_flags = "RW access update",
     .record = record_string,
     .acl = "@throttle",
     .since = "7.2.0",
     .complexity = "O(1)",
     .summary = "Takes tokens from the rate limiter of a key, if it has enough.",
     .syntax = "key max-burst:integer count:integer period:integer [quantity:integer]"},
};

}  // namespace

constinit const std::span<const CommandSpec> kThrottleCommands =
    command_rows<kThrottleRows, kStringGroup>();

}  // namespace cobnut
