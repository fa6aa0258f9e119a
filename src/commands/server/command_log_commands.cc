// COMMANDLOG: the latest commands that took long, or had a large request or reply. SLOWLOG shows
// the slow ones alone.
#include "base/text.h"
#include "command_api/arguments.h"
#include "commands/families.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

void reply_latest(Context& cx, const CommandLog& log, Bytes count_arg) {
  const std::optional<int64_t> count = bounded_argument(cx, count_arg, err::kSlowlogCount, -1);
  if (!count) return;
  const auto commands = log.latest(*count < 0 ? SIZE_MAX : static_cast<size_t>(*count));
  cx.reply.array(commands.size());
  for (const LoggedCommand& command : commands) {
    cx.reply.array(6);
    cx.reply.integer(command.id);
    cx.reply.integer(command.time_s);
    cx.reply.integer(command.amount);
    reply_bulk_array(cx.reply, command.argv);
    cx.reply.bulk(command.address);
    cx.reply.bulk(command.client_name);
  }
}

// -- COMMANDLOG

// nullptr: there is no log of that name; the error is written.
CommandLog* log_argument(Context& cx, Bytes name) {
  CommandLogs& logs = cx.server.command_logs;
  if (equal_ignore_case(name, "slow")) return &logs.slow;
  if (equal_ignore_case(name, "large-request")) return &logs.large_requests;
  if (equal_ignore_case(name, "large-reply")) return &logs.large_replies;
  cx.reply.error(err::kCommandlogType);
  return nullptr;
}

void cmd_commandlog_get(Context& cx, Args args) {
  if (const CommandLog* log = log_argument(cx, args[3])) reply_latest(cx, *log, args[2]);
}

void cmd_commandlog_len(Context& cx, Args args) {
  if (const CommandLog* log = log_argument(cx, args[2]))
    cx.reply.integer(static_cast<int64_t>(log->size()));
}

void cmd_commandlog_reset(Context& cx, Args args) {
  CommandLog* const log = log_argument(cx, args[2]);
  if (log == nullptr) return;
  log->clear();
  cx.reply.ok();
}

constexpr Bytes kCommandlogHelp[] = {
    "GET <count> <type>",
    "    The latest commands of a type, all if the count is -1. Of each: number, Unix time,",
    "    amount, its words, the client's address, the client's name.",
    "    The amount: microseconds of a slow command, else bytes of its request or reply.",
    "LEN <type>",
    "    How many commands of a type are kept.",
    "RESET <type>",
    "    Forgets them.",
    "Types: slow, large-request, large-reply.",
};

// -- SLOWLOG

void cmd_slowlog_get(Context& cx, Args args) {
  if (args.size() > 3) return reply_wrong_arity(cx);
  reply_latest(cx, cx.server.command_logs.slow, args.size() == 3 ? args[2] : Bytes("10"));
}

void cmd_slowlog_len(Context& cx, Args) {
  cx.reply.integer(static_cast<int64_t>(cx.server.command_logs.slow.size()));
}

void cmd_slowlog_reset(Context& cx, Args) {
  cx.server.command_logs.slow.clear();
  cx.reply.ok();
}

constexpr Bytes kSlowlogHelp[] = {
    "GET [<count>]",
    "    The latest slow commands, 10 of them if no count is given, all if it is -1. Of each:",
    "    number, Unix time, microseconds, its words, the client's address, the client's name.",
    "LEN",
    "    How many slow commands are kept.",
    "RESET",
    "    Forgets them all.",
};

constexpr uint64_t kCommandLogFlags = kAdmin | kLoading | kStale;

constexpr CommandSpec kCommandlogTable[] = {
    {.name = "commandlog|get",
     .run = cmd_commandlog_get,
     .arity = 4,
     .flags = kCommandLogFlags,
     .since = "8.1.0",
     .complexity = "O(N) where N is the number of entries returned",
     .summary = "Returns the latest commands that took long, or had a large request or reply.",
     .syntax = "count:integer type{SLOW | LARGE-REQUEST | LARGE-REPLY}",
     .tips = "request_policy:all_nodes nondeterministic_output"},
    help_row<kCommandlogHelp>("commandlog|help", "Explains the subcommands of COMMANDLOG.",
                              "8.1.0"),
    {.name = "commandlog|len",
     .run = cmd_commandlog_len,
     .arity = 3,
     .flags = kCommandLogFlags,
     .since = "8.1.0",
     .complexity = "O(1)",
     .summary = "Counts the commands of a type that are kept.",
     .syntax = "type{SLOW | LARGE-REQUEST | LARGE-REPLY}",
     .tips = "request_policy:all_nodes response_policy:agg_sum nondeterministic_output"},
    {.name = "commandlog|reset",
     .run = cmd_commandlog_reset,
     .arity = 3,
     .flags = kCommandLogFlags,
     .since = "8.1.0",
     .complexity = "O(N) where N is the number of entries of the type",
     .summary = "Forgets the commands of a type.",
     .syntax = "type{SLOW | LARGE-REQUEST | LARGE-REPLY}",
     .tips = "request_policy:all_nodes response_policy:all_succeeded"},
};

constexpr CommandSpec kSlowlogTable[] = {
    {.name = "slowlog|get",
     .run = cmd_slowlog_get,
     .arity = -2,
     .flags = kCommandLogFlags,
     .since = "2.2.12",
     .complexity = "O(N) where N is the number of entries returned",
     .summary = "Returns the latest slow commands.",
     .syntax = "[count:integer]",
     .tips = "request_policy:all_nodes nondeterministic_output",
     .history = "4.0.0 The client's address and name.\n"},
    help_row<kSlowlogHelp>("slowlog|help", "Explains the subcommands of SLOWLOG.", "6.2.0"),
    {.name = "slowlog|len",
     .run = cmd_slowlog_len,
     .arity = 2,
     .flags = kCommandLogFlags,
     .since = "2.2.12",
     .complexity = "O(1)",
     .summary = "Counts the slow commands that are kept.",
     .tips = "request_policy:all_nodes response_policy:agg_sum nondeterministic_output"},
    {.name = "slowlog|reset",
     .run = cmd_slowlog_reset,
     .arity = 2,
     .flags = kCommandLogFlags,
     .since = "2.2.12",
     .complexity = "O(N) where N is the number of entries in the slow log",
     .summary = "Forgets the slow commands.",
     .tips = "request_policy:all_nodes response_policy:all_succeeded"},
};

constexpr CommandSpec kCommandLogRows[] = {
    {.name = "commandlog",
     .arity = -2,
     .since = "8.1.0",
     .summary = "A container for commands that look at slow and large commands.",
     .subcommands = kCommandlogTable},
    {.name = "slowlog",
     .arity = -2,
     .since = "2.2.12",
     .summary = "A container for commands that look at slow commands.",
     .subcommands = kSlowlogTable},
};

}  // namespace

constinit const std::span<const CommandSpec> kCommandLogCommands =
    command_rows<kCommandLogRows, kServerGroup>();

}  // namespace cobnut
