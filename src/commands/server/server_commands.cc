// The process as its operator sees it: INFO, SHUTDOWN, TIME.
#include <algorithm>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "clients/session.h"
#include "command_api/arguments.h"
#include "commands/families.h"
#include "commands/server/current_offset.h"
#include "commands/server/keysizes.h"
#include "commands/server/server_stats.h"
#include "executor/admission/admission.h"
#include "executor/deferred/deferred_reply.h"
#include "executor/deferred/frozen_time.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

void cmd_time(Context& cx, Args) {
  const int64_t now_us = FrozenTime::unix_us() != 0 ? FrozenTime::unix_us() : wall_clock_us();
  cx.reply.array(2);
  cx.reply.bulk_integer(now_us / 1'000'000);
  cx.reply.bulk_integer(now_us % 1'000'000);
}

// `all` leaves keysizes out: exporters ask for `all` at each scrape, and the section reads all
// keys.
void cmd_info(Context& cx, Args args) {
  const std::span<const Bytes> names = args.argv().subspan(1);
  const InfoSections sections = info_sections(names);
  const auto text = [&server = cx.server, sections] {
    return info_text(gather_server_stats(server, sections), sections);
  };
  if (has_option(names, {"keysizes"})) return reply_with_keysizes(cx, args, text());
  if ((sections & info_section::kReplication) == 0) return cx.reply.verbatim(text(), "txt");
  reply_with_current_offset(cx, args, [text](Reply& reply) { reply.verbatim(text(), "txt"); });
}

// -- SHUTDOWN

// ABORT stands alone.
bool is_abort(Args args) {
  const auto aborts = [](Bytes arg) { return equal_ignore_case(arg, "abort"); };
  return args.size() > 1 && std::ranges::all_of(args.argv().subspan(1), aborts);
}

std::optional<ShutdownFlags> shutdown_flags(Args args) {
  ShutdownFlags flags;
  for (const Bytes arg : args.argv().subspan(1)) {
    if (!flags.add(arg)) return std::nullopt;
  }
  return flags.save && flags.nosave ? std::nullopt : std::optional(flags);
}

// Whether a start would find all keys in the AOF, if that is on.
bool aof_is_whole(const Server& server) {
  const AppendOnlyLogState& aof = server.aof;
  if (!server.lifecycle.has_data() || !aof.on.load() || aof.log->is_whole()) return true;
  log::warning("server",
               "SHUTDOWN is refused, since the AOF does not hold all keys yet: try again when INFO "
               "shows aof_rewrite_in_progress:0; SHUTDOWN FORCE would lose keys");
  return false;
}

// The main thread does it (main/shutdown.h), and the client waits. As on Redis there is only a
// reply if the server goes on.
void cmd_shutdown(Context& cx, Args args) {
  if (is_abort(args))
    return cx.server.abort_shutdown() ? cx.reply.ok() : cx.reply.error(err::kNoShutdown);
  const std::optional<ShutdownFlags> flags = shutdown_flags(args);
  if (!flags) return cx.reply.error(err::kSyntax);
  if (flags->failover && !cx.server.cluster.has_bus())
    return cx.reply.error(err::kShutdownFailover);
  if (!flags->nosave && cx.server.slow_scripts.any()) return cx.reply.error(busy_error(cx.server));
  if (!flags->force && !aof_is_whole(cx.server)) return cx.reply.error(err::kShutdownFailed);
  Session& session = *cx.session;
  log::info("server", "client {} asked for a shutdown", session.info().address);
  const auto deferred = std::make_shared<DeferredReply>(cx, args);
  cx.server.clients.count_blocked(1);
  cx.server.shutdown(*flags, [deferred, &session](bool ends) {
    deferred->home().server.clients.count_blocked(-1);
    deferred->post([ends, &session](Reply& reply) {
      ends ? session.close_after_reply() : reply.error(err::kShutdownFailed);
    });
  });
}

constexpr CommandSpec kServerRows[] = {
    {.name = "info",
     .run = cmd_info,
     .arity = -1,
     .flags = kLoading | kStale | kSolo,
     .acl = "@dangerous",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of shards, or of keys for the section keysizes",
     .summary = "Returns facts and counters of the server.",
     .syntax = "[section...]",
     .tips = "nondeterministic_output request_policy:all_shards response_policy:special",
     .history = "7.0.0 Several sections.\n"},
    {.name = "shutdown",
     .run = cmd_shutdown,
     .arity = -1,
     .flags = kAdmin | kNoscript | kLoading | kStale | kSolo | kNoMulti | kAllowBusy,
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of keys, if they are saved",
     .summary = "Ends the server.",
     .syntax = "[abort-selector{save-selector-block{[save-selector{NOSAVE | SAVE}] [NOW@7.0.0] "
               "[FORCE@7.0.0] [SAFE@9.0.0] [FAILOVER@9.0.0]} | ABORT@7.0.0}]",
     .history = "7.0.0 NOW, FORCE and ABORT.\n9.0.0 (Valkey) SAFE and FAILOVER.\n"},
    {.name = "time",
     .run = cmd_time,
     .arity = 1,
     .flags = kLoading | kStale | kFast,
     .since = "2.6.0",
     .complexity = "O(1)",
     .summary = "Returns the server's time: Unix seconds, and the microseconds of the current one.",
     .tips = "nondeterministic_output"},
};

}  // namespace

constinit const std::span<const CommandSpec> kServerCommands =
    command_rows<kServerRows, kServerGroup>();

}  // namespace cobnut
