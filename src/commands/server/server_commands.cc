// The process as its operator sees it: INFO, CONFIG, SHUTDOWN, TIME.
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
#include "config/config_command.h"
#include "config/log_options.h"
#include "config/option_checks.h"
#include "config/option_table.h"
#include "config/tier_checks.h"
#include "executor/admission/admission.h"
#include "executor/deferred/deferred_reply.h"
#include "executor/deferred/frozen_time.h"
#include "executor/eviction/eviction.h"
#include "executor/stats/slot_usage.h"
#include "memory/memory_limit.h"
#include "server_state/failover_group.h"
#include "server_state/server.h"
#include "server_state/user_sources.h"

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

// -- CONFIG

// Each option once. One that is asked for by its name stands as the client wrote it, as on Redis.
void cmd_config_get(Context& cx, Args args) {
  const Options& options = cx.server.options.current();
  std::vector<std::pair<std::string, std::string>> found;
  for (const Bytes pattern : args.argv().subspan(2)) {
    const size_t earlier = found.size();  // one pattern finds no name twice
    for (auto& [name, value] : config_get(options, pattern)) {
      const auto same = [&name = name](const auto& pair) {
        return equal_ignore_case(pair.first, name);
      };
      if (std::ranges::any_of(std::span(found).first(earlier), same)) continue;
      // Tools take it for the threads in use; what the file says has no effect.
      if (name == "io-threads") value = std::to_string(cx.server.loops.size());
      if (equal_ignore_case(name, pattern)) name = pattern;
      found.emplace_back(std::move(name), std::move(value));
    }
  }
  cx.reply.map(found.size());
  for (const auto& [name, value] : found) {
    cx.reply.bulk(name);
    cx.reply.bulk(value);
  }
}

void warn_of_maxmemory(const Server& server, const Options& options) {
  for (const std::string& warning :
       {maxmemory_warning(options), maxmemory_warning(options, server.budget.used())}) {
    if (!warning.empty()) log::warning("config", "CONFIG SET: maxmemory %s", warning.c_str());
  }
  if (const auto warning = check_maxmemory(options.maxmemory, read_memory_limit()))
    log::warning("config", "CONFIG SET: %s", warning->text().c_str());
}

void warn_of_tier(const Options& before, const Options& after) {
  const std::vector<std::string> known = tier_warnings(before);
  for (const std::string& warning : tier_warnings(after)) {
    if (std::ranges::count(known, warning) == 0) log::warning("config", "%s", warning.c_str());
  }
}

// The thread that loads the keys at the start reads from `dir`, and then begins the log.
Status refuse_while_loading(const Options& before, const Options& after) {
  constexpr Bytes kWhy = "the keys are still being loaded, try again when they are there";
  if (after.dir != before.dir) return config_set_failed("dir", kWhy);
  if (after.appendonly != before.appendonly) return config_set_failed("appendonly", kWhy);
  return Ok{};
}

// Runs inside PublishedOptions::update(), on a copy that is dropped when this fails.
Status change_options(Server& server, Options& options, std::span<const ConfigPair> pairs,
                      const ClientInfo& client) {
  const Options& before = server.options.current();
  Status set = config_set(options, pairs, allows(options.enable_protected_configs, client.local));
  if (set.ok() && !server.lifecycle.has_data()) set = refuse_while_loading(before, options);
  RETURN_IF_ERROR(set);
  if (options.backup_count > before.backup_count && !server.maps.table()->refilled().empty())
    return config_set_failed("backup-count", err::kLogLacksMap);
  if (options.dir != before.dir) {
    if (const Status entered = enter_directory(options); !entered.ok())
      return config_set_failed("dir", entered.error());
  }
  if (server.apply) {  // last: nothing fails behind it
    if (Status applied = server.apply(before, options); !applied.ok()) {
      Options again = before;
      if (options.dir != before.dir && !enter_directory(again).ok())
        log::warning("config", "cannot change back to dir %s", before.dir.c_str());
      return applied;
    }
  }
  server.users.follow_options(before, options);
  const std::string ignored = newly_without_effect(before, options, pairs);
  if (!ignored.empty())
    log::warning("config", "CONFIG SET without effect here: %s", ignored.c_str());
  if (options.maxmemory != before.maxmemory) warn_of_maxmemory(server, options);
  warn_of_tier(before, options);
  return Ok{};
}

// Whether an option is named that may only change while all shards are held.
bool concerns_shards(Args args) {
  for (size_t i = 2; i < args.size(); i += 2) {
    const Option* const option = find_option(args[i]);
    if (option != nullptr &&
        (option->name.starts_with("maxmemory") || option->name.starts_with("lfu-") ||
         option->name == "notify-keyspace-events" || option->name.starts_with("append") ||
         option->name.starts_with("compression") || option->name == "import-mode" ||
         option->name == "memory-curve"))
      return true;
  }
  return false;
}

// The AOF moves with `dir`. While data are read both are refused, at once.
void config_set_shards(const Server& server, Args args, ShardSet& wanted) {
  const auto is_dir = [](Bytes arg) { return equal_ignore_case(arg, "dir"); };
  const bool moves_log = server.lifecycle.has_data() && std::ranges::any_of(args.argv(), is_dir);
  if (moves_log || concerns_shards(args)) wanted.add_all();
}

// All pairs or none. What keeps a copy of an option is told of the new value here.
void cmd_config_set(Context& cx, Args args) {
  if (args.size() % 2 != 0) return cx.reply.error(err::kSyntax);
  std::vector<ConfigPair> pairs;
  for (size_t i = 2; i < args.size(); i += 2) pairs.emplace_back(args[i], args[i + 1]);
  uint64_t limit_before = 0, limit = 0;
  const Status set = cx.server.options.update([&](Options& options) {
    limit_before = options.maxmemory == 0 ? UINT64_MAX : options.maxmemory;
    Status changed = change_options(cx.server, options, pairs, cx.session->info());
    limit = options.maxmemory == 0 ? UINT64_MAX : options.maxmemory;
    return changed;
  });
  if (!set.ok()) return cx.reply.error(set.error());
  if (limit != limit_before) cx.server.follow_maxmemory();
  if (limit < limit_before) cx.server.budget.mark(limit_before);
  apply_log_options(cx.server.options.current());
  if (concerns_shards(args)) {
    cx.server.maps.follow(cx.server.options.current());
    cx.server.follow_notifications();
    cx.server.follow_import_mode();
  }
  cx.reply.ok();
}

// After a typo or missing quotes, an unknown name or its value may be a password too.
bool config_arg_secret(Args args, size_t arg_index) {
  if (arg_index < 3) return false;
  const bool is_value = arg_index % 2 == 1;
  const Option* option = find_option(args[is_value ? arg_index - 1 : arg_index]);
  return option == nullptr || (is_value && must_hide_value(*option, args[arg_index]));
}

void cmd_config_resetstat(Context& cx, Args) {
  reset_metrics(cx.server);
  for (SlotUse& use : cx.server.cluster.use) reset(use);
  cx.reply.ok();
}

bool is_in_formed_group(const Server& server) {
  if (server.cluster.group == nullptr) return false;
  const GroupView::State state = server.cluster.group->view()->state;
  return state != GroupView::State::kForming && state != GroupView::State::kPlainReplica;
}

// On the loop's thread, as on Redis: the file is small, and nobody does it often.
void cmd_config_rewrite(Context& cx, Args) {
  const ConfigSource& source = cx.server.config_source;
  if (source.path.empty()) return cx.reply.error(err::kNoConfigFile);
  Options options = cx.server.options.current();
  if (is_in_formed_group(cx.server)) options.replicaof.clear();  // nodes.conf has the master
  const WantedUsers users = users_to_write(cx.server.users, options);
  const Status written =
      rewrite_config_file(source, options, options.aclfile.empty() ? &users : nullptr);
  if (written.ok()) {
    log::info("config", "CONFIG REWRITE: wrote %s", source.path.c_str());
    return cx.reply.ok();
  }
  log::warning("config", "CONFIG REWRITE of %s failed: %s", source.path.c_str(),
               written.error().c_str());
  cx.reply.error("ERR Rewriting config file: " + written.error());
}

void cmd_config_help(Context& cx, Args) {
  constexpr Bytes kLines[] = {
      "GET <pattern> [<pattern> ...]",
      "    The options whose names match one of the patterns, with their values.",
      "RESETSTAT",
      "    Sets the counters of INFO to zero.",
      "REWRITE",
      "    Writes the options in force into the configuration file.",
      "SET <name> <value> [<name> <value> ...]",
      "    Changes options, all of them or none.",
  };
  reply_help(cx, kLines);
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
  log::warning("server", "client %s asked for a shutdown", session.info().address.c_str());
  const auto deferred = std::make_shared<DeferredReply>(cx, args);
  cx.server.clients.count_blocked(1);
  cx.server.shutdown(*flags, [deferred, &session](bool ends) {
    deferred->home().server.clients.count_blocked(-1);
    deferred->post([ends, &session](Reply& reply) {
      ends ? session.close_after_reply() : reply.error(err::kShutdownFailed);
    });
  });
}

constexpr uint64_t kOperator = kAdmin | kNoscript | kLoading | kStale | kSolo;

constexpr CommandSpec kConfigTable[] = {
    {.name = "config|get",
     .run = cmd_config_get,
     .arity = -3,
     .flags = kOperator,
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of options times the number of patterns",
     .summary = "Returns options.",
     .syntax = "parameter...",
     .history = "7.0.0 Several patterns.\n"},
    {.name = "config|help",
     .run = cmd_config_help,
     .arity = 2,
     .flags = kLoading | kStale,
     .since = "5.0.0",
     .complexity = "O(1)",
     .summary = "Explains the subcommands of CONFIG."},
    {.name = "config|resetstat",
     .run = cmd_config_resetstat,
     .arity = 2,
     .flags = kOperator,
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of shards",
     .summary = "Sets the counters of INFO to zero.",
     .tips = "request_policy:all_nodes response_policy:all_succeeded"},
    {.name = "config|rewrite",
     .run = cmd_config_rewrite,
     .arity = 2,
     .flags = kOperator,
     .since = "2.8.0",
     .complexity = "O(1)",
     .summary = "Writes the options in force into the configuration file.",
     .tips = "request_policy:all_nodes response_policy:all_succeeded"},
    {.name = "config|set",
     .run = cmd_config_set,
     .arity = -4,
     .flags = kOperator | kAtHome,
     .route = Route::kCustom,
     .shards = config_set_shards,
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of options given",
     .summary = "Changes options.",
     .syntax = "data{parameter value}...",
     .tips = "request_policy:all_nodes response_policy:all_succeeded",
     .history = "7.0.0 Several options at once.\n",
     .secret = config_arg_secret},
};

constexpr CommandSpec kServerRows[] = {
    {.name = "config",
     .arity = -2,
     .since = "2.0.0",
     .summary = "A container for commands that look at options.",
     .subcommands = kConfigTable},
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
     .flags = kOperator | kNoMulti | kAllowBusy,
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
