#include "executor/stats/command_clock.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/ticks.h"
#include "clients/session.h"
#include "command_api/key_access.h"
#include "executor/waits/key_waits.h"
#include "shard/lock_checks.h"

namespace cobnut {
namespace {

// A negative threshold is off, and becomes the longest time that account() counts.
uint64_t threshold_ns(int64_t threshold, uint64_t unit_ns) {
  return std::min(static_cast<uint64_t>(threshold), DurationHistogram::kMostNs / unit_ns) * unit_ns;
}

// The bitwise AND is negative only if both thresholds are off.
bool logs_large_commands(const Options& options) {
  return (options.commandlog_request_larger_than & options.commandlog_reply_larger_than) >= 0;
}

size_t digits_of(size_t number) {
  size_t digits = 1;
  for (; number >= 10; number /= 10) digits++;
  return digits;
}

// As an array of bulk strings: "*2\r\n$3\r\nGET\r\n$1\r\na\r\n".
size_t request_bytes(Args args) {
  size_t bytes = 1 + digits_of(args.size()) + 2;
  for (const Bytes arg : args.argv()) bytes += 1 + digits_of(arg.size()) + 2 + arg.size() + 2;
  return bytes;
}

// A request as SLOWLOG keeps it: its first arguments and their first bytes, and how much is
// missing.
constexpr size_t kSlowLogArgsMax = 32;

// Returns LoggedCommand::names.
uint32_t names_in_slow_log(const CommandSpec& spec, Args args) {
  uint32_t names = Bytes(spec.name).contains('|') ? 0b11 : 0b1;
  for_each_access(spec, args, 0, [&](const KeyAccess& key) {
    if (key.arg_index < kSlowLogArgsMax) names |= uint32_t{1} << key.arg_index;
  });
  return names;
}

std::vector<std::string> slow_log_args(const CommandSpec& spec, Args args) {
  constexpr size_t kBytesMax = 128;
  std::vector<std::string> kept;
  for (const Bytes arg : redacted_argv(spec, args)) {
    if (kept.size() + 1 == kSlowLogArgsMax && args.size() > kSlowLogArgsMax) {
      kept.push_back("... (" + std::to_string(args.size() - kept.size()) + " more arguments)");
      break;
    }
    kept.emplace_back(arg.substr(0, kBytesMax));
    if (arg.size() > kBytesMax)
      kept.back() += "... (" + std::to_string(arg.size() - kBytesMax) + " more bytes)";
  }
  return kept;
}

}  // namespace

CommandClock::CommandClock(Server& server, size_t loop_index)
    : server_(server),
      counters_(server.counters[loop_index]),
      stats_(server.stats[loop_index]),
      tick_scale_(tick_scale()),
      coarse_step_ns_(static_cast<uint64_t>(coarse_clock_step_ns())),
      keys_(server.hot_keys, loop_index) {}

[[gnu::noinline]] void CommandClock::account(const Request& request, const CallStats& call) {
  if (call.outcome == Outcome::kRan) {
    if ((request.spec->flags & (kBlocking | kSolo)) && !call.after_wait) [[unlikely]] {
      // It is counted when its wait ends.
      if (is_deferred_) {
        if (!(request.spec->flags & (kAdmin | kSkipMonitor))) show_to_monitors(request);
        return;
      }
      if ((request.spec->flags & kBlocking) && request.session->info().key_wait) {
        request.session->info().key_wait->took_ns = call.ns;
        return show_to_monitors(request);
      }
    }
    const uint64_t ns = std::min(call.ns, DurationHistogram::kMostNs);
    stats_.ran(request.spec->number, ns, track_latency_);
    if (!call.is_in_total) request.session->info().commands.add();
  }
  if (call.ns >= observed_ns_ || !call.error_tag.empty()) [[unlikely]]
    observe(request, call);
}

void CommandClock::begin_batch() {
  const Options& options = server_.options.current();
  track_latency_ = options.latency_tracking;
  weighs_ = logs_large_commands(options);
  uint64_t ns = threshold_ns(options.slowlog_log_slower_than, 1000);
  if (options.latency_monitor_threshold > 0)
    ns = std::min(ns, threshold_ns(options.latency_monitor_threshold, 1'000'000));
  observed_ns_ = server_.monitors.any() ? 0 : ns;
  counts_slots_ = options.cluster_slot_stats_enabled;
  if (counts_slots_) [[unlikely]] {
    weighs_ = true;
    observed_ns_ = 0;
  }
  if (keys_.begin_batch(server_.hot_keys.readers.load(std::memory_order_relaxed))) [[unlikely]] {
    weighs_ = true;
    if (keys_.tracks()) observed_ns_ = 0;
  }
  // The coarse clock may tick late, so only a command that takes two steps is sure to see it
  // advance.
  coarse_ns_ = observed_ns_ < 2 * coarse_step_ns_ ? kTimeEach : coarse_clock_ns();
  last_ticks_ = ticks();
}

void CommandClock::begin_solo() {
  begin_batch();
  observed_ns_ = 0;
  coarse_ns_ = kTimeEach;
}

uint64_t CommandClock::defer() {
  is_deferred_ = true;
  return lap_ns();
}

// Returns the ns since the last call. The end of one run is the beginning of the next.
uint64_t CommandClock::lap_ns() {
  const uint64_t now = ticks();
  const auto passed = static_cast<int64_t>(now - std::exchange(last_ticks_, now));
  return ticks_to_ns(passed > 0 ? static_cast<uint64_t>(passed) : 0, tick_scale_);
}

// The commands of a run share its time, unless it is so long that the last one must have taken
// nearly all of it: the others ended within a step of the coarse clock.
void CommandClock::end_run(const Request& last, CallStats call) {
  DEBUG_ASSERT(in_run());
  constexpr uint64_t kQuickNs = 1000;
  const uint64_t length = std::exchange(run_length_, 0);
  const uint64_t ns = lap_ns();
  const uint64_t mean = ns / length;
  const uint64_t others = ns < 2 * coarse_step_ns_ ? mean : std::min(mean, kQuickNs);
  if (length > 1) stats_.ran(last.spec->number, others, track_latency_, length - 1);
  if (coarse_ns_ != kTimeEach) coarse_ns_ = coarse_clock_ns();
  call.ns = ns - others * (length - 1);
  account(last, call);
}

// Reads the options again: CONFIG SET is observed according to what it has set, as on Redis.
[[gnu::noinline]] void CommandClock::observe(const Request& request, const CallStats& call) {
  const Bytes code = code_of_error_tag(call.error_tag);
  if (!code.empty() && code[0] != Reply::kCountedBefore) {
    counters_.errors.add();
    counters_.count_error(kind_of_error_tag(call.error_tag));
    stats_.errors.add(code);
  }
  if (call.outcome != Outcome::kRan && call.outcome != Outcome::kRejected) return;
  const CommandSpec& spec = *request.spec;
  CommandStats& stats = stats_.command(spec.number);
  if (call.outcome == Outcome::kRejected) return stats.rejected.add();
  if (!call.error_tag.empty()) stats.failed.add();
  const bool has_slots = counts_slots_ && server_.cluster.shows_slots();
  has_slots ? slots_.count_time(request, call.ns, call.in_script) : slots_.stop();
  took_ns_ = call.ns;
  const Options& options = server_.options.current();
  const auto took_us = static_cast<int64_t>(call.ns / 1000);
  const int64_t took_ms = took_us / 1000;
  if (options.latency_monitor_threshold > 0 && took_ms >= options.latency_monitor_threshold)
    server_.latency.add(spec.flags & kFast ? "fast-command" : "command",
                        timestamp_at(monotonic_clock_ms()), took_ms);
  if (options.slowlog_log_slower_than >= 0 && took_us >= options.slowlog_log_slower_than) {
    LoggedCommand command = logged(request, took_us);
    command.names = names_in_slow_log(spec, request.args);
    server_.command_logs.slow.add(std::move(command), static_cast<size_t>(options.slowlog_max_len));
  }
  if (!call.after_wait && !(spec.flags & (kAdmin | kSkipMonitor)))
    show_to_monitors(request, call.in_script);
}

LoggedCommand CommandClock::logged(const Request& request, int64_t amount) const {
  const ClientInfo& client = request.session->info();
  return {.time_s = wall_clock_ms() / 1000,
          .amount = amount,
          .argv = slow_log_args(*request.spec, request.args),
          .address = client.address,
          .client_name = server_.clients.name(client)};
}

[[gnu::noinline]] void CommandClock::weigh_for_slot(const Request& request, size_t reply_bytes) {
  const size_t bytes = request_bytes(request.args);
  // Each subscriber gets a message that is as long as the request.
  if ((request.spec->flags & kMayReplicate) && request.spec->key_flags.has(KeyFlags::kNotKey) &&
      request.args.size() > 1)
    reply_bytes +=
        bytes * server_.channels.subscribers(ChannelKind::kShardChannel, request.args[1]);
  slots_.count_bytes(request, bytes, reply_bytes);
}

// A command that has begun to wait for a key counts when its wait ends.
void CommandClock::count_usage(const Request& request, Outcome outcome, size_t reply_bytes) {
  if (counts_slots_) weigh_for_slot(request, reply_bytes);
  if (outcome != Outcome::kRan) return;
  if ((request.spec->flags & kBlocking) && request.session->info().key_wait) return;
  if (keys_.tracks())
    keys_.track(request, std::exchange(took_ns_, 0), request_bytes(request.args) + reply_bytes);
  if (keys_.samples()) keys_.sample(request);
}

void CommandClock::weigh(const Request& request, Outcome outcome, size_t reply_bytes) {
  if (request.spec == nullptr || is_deferred_) return;
  if (logs_large_commands(server_.options.current())) log_if_large(request, reply_bytes);
  count_usage(request, outcome, reply_bytes);
}

[[gnu::noinline]] void CommandClock::log_if_large(const Request& request, size_t reply_bytes) {
  const Options& options = server_.options.current();
  const auto look = [&](CommandLog& log, size_t bytes, int64_t least, int64_t most) {
    const auto amount = static_cast<int64_t>(bytes);
    if (least >= 0 && amount >= least) log.add(logged(request, amount), static_cast<size_t>(most));
  };
  look(server_.command_logs.large_requests, request_bytes(request.args),
       options.commandlog_request_larger_than, options.commandlog_large_request_max_len);
  look(server_.command_logs.large_replies, reply_bytes, options.commandlog_reply_larger_than,
       options.commandlog_large_reply_max_len);
}

void CommandClock::show_to_monitors(const Request& request, bool in_script) {
  if (!server_.monitors.any()) return;
  const Client& client = request.session->client;
  append_monitor_line(monitor_lines_, in_script ? nullptr : client.info, client.db, *request.spec,
                      request.args);
}

void CommandClock::publish_monitor_lines() {
  DEBUG_ASSERT(holds_no_shard());
  if (monitor_lines_.empty()) return;
  server_.monitors.publish(std::exchange(monitor_lines_, {}));
}

}  // namespace cobnut
