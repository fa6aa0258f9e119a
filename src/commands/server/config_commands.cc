// CONFIG. settings/ puts changes into force, keeps them, and reloads the files.
#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/text.h"
#include "clients/session.h"
#include "command_api/arguments.h"
#include "commands/families.h"
#include "commands/server/server_stats.h"
#include "config/config_command.h"
#include "config/option_checks.h"
#include "executor/stats/slot_usage.h"
#include "server_state/failover_group.h"
#include "server_state/user_sources.h"
#include "settings/option_changes.h"
#include "settings/origins.h"
#include "settings/requests.h"

namespace cobnut {
namespace {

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
  for (const auto& [name, value] : found) reply_pair(cx.reply, name, value);
}

// -- CONFIG SET

std::vector<ConfigPair> pairs_of_config_set(Args args) {
  std::vector<ConfigPair> pairs;
  for (size_t i = 2; i + 1 < args.size(); i += 2) pairs.emplace_back(args[i], args[i + 1]);
  return pairs;
}

void config_set_shards(const Server& server, Args args, ShardSet& wanted) {
  if (needs_shards_to_set(server, pairs_of_config_set(args))) wanted.add_all();
}

void cmd_config_set(Context& cx, Args args) {
  if (args.size() % 2 != 0) return cx.reply.error(err::kSyntax);
  set_options(cx, args, pairs_of_config_set(args));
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

// -- The files

bool is_in_formed_group(const Server& server) {
  if (server.cluster.group == nullptr) return false;
  const GroupView::State state = server.cluster.group->view()->state;
  return state != GroupView::State::kForming && state != GroupView::State::kPlainReplica;
}

// Gives the draft the edits that were made to the files since the server has read them.
void keep_pending_edits(SettingsDraft& draft, const ConfigFiles& files,
                        const acl::RuleContext& context) {
  for (const auto& [name, value] : files.pending_edits()) {
    if (name.kind != SettingKind::kUser) {
      static_cast<void>(set_value(draft.options, name, value));  // The file had that value.
    } else if (Result<acl::UserPointer> user = user_of(name.name, value, context); user.ok()) {
      draft.users.erase(name.name);
      if (*user != nullptr) draft.users.emplace(name.name, *user);
    }
  }
}

// On the loop's thread, as on Redis: the file is small, and nobody does it often.
void cmd_config_rewrite(Context& cx, Args) {
  Server& server = cx.server;
  const ConfigSource& source = server.config_source;
  if (source.path.empty()) return cx.reply.error(err::kNoConfigFile);
  SettingsDraft in_force{server.options.current(), server.users.all()};
  if (is_in_formed_group(server)) in_force.options.replicaof.clear();  // nodes.conf has the master
  const acl::RuleContext context = server.users.rule_context(in_force.options);
  SettingsDraft wanted = in_force;
  if (server.settings.keeper != nullptr)
    keep_pending_edits(wanted, server.settings.keeper->files(), context);
  // If `default` is open, requirepass is not in force, and the next start would refuse the two.
  if (wanted.options.aclfile.empty() && wanted.users.find(acl::kDefaultUser)->second->is_open())
    wanted.options.requirepass.clear();
  const WantedUsers users = users_to_write(wanted.users, context, wanted.options.requirepass);
  const Status written = rewrite_config_file(source, wanted.options,
                                             wanted.options.aclfile.empty() ? &users : nullptr);
  if (written.ok()) {
    note_files_in_force(server, in_force.options, in_force.users);
    log::info("config", "CONFIG REWRITE: wrote {}", source.path);
    return cx.reply.ok();
  }
  log::warning("config", "CONFIG REWRITE of {} failed: {}", source.path, written.error());
  cx.reply.error("ERR Rewriting config file: " + written.error());
}

void reply_reload_report(Reply& reply, const ReloadReport& report) {
  reply.map(2);
  for (const auto& [title, names] :
       {std::pair("applied", &report.applied), {"needs-restart", &report.needs_restart}}) {
    reply.bulk(title);
    reply_bulk_array(reply, *names);
  }
}

void cmd_config_reload(Context& cx, Args args) {
  if (cx.server.config_source.path.empty() && cx.server.options.current().aclfile.empty())
    return cx.reply.error(err::kNoConfigFile);
  const auto reload = [](SettingsKeeper& keeper,
                         const SettingsAsker& asker) -> Result<DeferredReply::Write> {
    Result<ReloadReport> report = keeper.reload(asker);
    RETURN_IF_ERROR(report);
    return DeferredReply::Write(
        [done = std::move(*report)](Reply& reply) { reply_reload_report(reply, done); });
  };
  defer_to_keeper(cx, args, reload);
}

// -- Kept settings

constexpr char kKeepsNoSettings[] = "ERR this server has keep-settings no";

// These commands reach users and maps, so they need the permissions of ACL and MAP too.
bool may_also_run(Context& cx, Bytes command) {
  Users& users = cx.server.users;
  if (users.may_run(*users.newest_of(cx.session->info()), {command})) return true;
  return failed(cx, "NOPERM this needs the permission to run '" + std::string(command) + "' too");
}

void cmd_config_origins(Context& cx, Args) {
  if (cx.server.settings.keeper == nullptr) return cx.reply.array(0);
  const std::vector<SettingOrigin> origins =
      origins_of_settings(cx.server, *cx.server.users.newest_of(cx.session->info()));
  cx.reply.array(origins.size());
  for (const auto& [name, value, origin, problem] : origins) {
    const Bytes words[] = {name_of(name.kind), name.name, "value",   value,
                           "origin",           origin,    "problem", problem};
    const size_t pairs = problem.empty() ? 3 : 4;
    cx.reply.map(pairs);
    for (const Bytes word : std::span(words).first(2 * pairs)) cx.reply.bulk(word);
  }
}

void cmd_config_export(Context& cx, Args) {
  if (!keeps_settings(cx.server)) return cx.reply.error(kKeepsNoSettings);
  if (!may_also_run(cx, "config|get") || !may_also_run(cx, "acl|list") ||
      !may_also_run(cx, "map.get"))
    return;
  cx.reply.verbatim(kept_settings_as_file(cx.server), "txt");
}

void cmd_config_forget(Context& cx, Args args) {
  constexpr Bytes kChangers[] = {"config|set", "acl|setuser", "map.set"};  // by SettingKind
  const std::optional<SettingKind> kind = setting_kind(args[2]);
  if (!kind) return cx.reply.error(err::kSyntax);
  if (!keeps_settings(cx.server)) return cx.reply.error(kKeepsNoSettings);
  if (!may_also_run(cx, kChangers[static_cast<size_t>(*kind)])) return;
  SettingName name{*kind, std::string(args[3])};
  if (name.option() != nullptr) name = name_of(*name.option());
  const auto forget = [name](SettingsKeeper& keeper,
                             const SettingsAsker& asker) -> Result<DeferredReply::Write> {
    Result<bool> was_kept = keeper.forget(name, asker);
    RETURN_IF_ERROR(was_kept);
    return DeferredReply::Write(
        [count = int64_t{*was_kept}](Reply& reply) { reply.integer(count); });
  };
  defer_to_keeper(cx, args, forget);
}

constexpr Bytes kConfigHelp[] = {
    "EXPORT",
    "    The kept settings, as the lines of a redis.conf.",
    "FORGET (OPTION | USER | MAP) <name>",
    "    Forgets a kept setting, so that the configuration file counts again.",
    "GET <pattern> [<pattern> ...]",
    "    The options whose names match one of the patterns, with their values.",
    "ORIGINS",
    "    Each setting that is not a default, and where it comes from.",
    "RELOAD",
    "    Reads the configuration files again, and applies their edits.",
    "RESETSTAT",
    "    Sets the counters of INFO to zero.",
    "REWRITE",
    "    Writes the options in force into the configuration file.",
    "SET <name> <value> [<name> <value> ...]",
    "    Changes options, all of them or none.",
};

constexpr uint64_t kOperator = kAdmin | kNoscript | kLoading | kStale | kSolo;

constexpr CommandSpec kConfigTable[] = {
    {.name = "config|export",
     .run = cmd_config_export,
     .arity = 2,
     .flags = kOperator,
     .since = "7.2.0",
     .complexity = "O(N) where N is the number of kept settings",
     .summary = "Returns the kept settings as the lines of a redis.conf."},
    {.name = "config|forget",
     .run = cmd_config_forget,
     .arity = 4,
     .flags = kOperator | kNoMulti,
     .since = "7.2.0",
     .complexity = "O(N) where N is the number of kept settings",
     .summary = "Forgets a kept setting, so that the configuration file counts again.",
     .syntax = "kind{OPTION | USER | MAP} name"},
    {.name = "config|get",
     .run = cmd_config_get,
     .arity = -3,
     .flags = kOperator,
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of options times the number of patterns",
     .summary = "Returns options.",
     .syntax = "parameter...",
     .history = "7.0.0 Several patterns.\n"},
    help_row<kConfigHelp>("config|help", "Explains the subcommands of CONFIG.", "5.0.0"),
    {.name = "config|origins",
     .run = cmd_config_origins,
     .arity = 2,
     .flags = kOperator,
     .since = "7.2.0",
     .complexity = "O(N) where N is the number of options, users and maps",
     .summary = "Lists each setting that is not a default, and where it comes from."},
    {.name = "config|reload",
     .run = cmd_config_reload,
     .arity = 2,
     .flags = kAdmin | kNoscript | kStale | kSolo | kNoMulti,
     .since = "7.2.0",
     .complexity = "O(N) where N is the number of options, users and maps",
     .summary = "Reads the configuration files again, and applies their edits.",
     .tips = "request_policy:all_nodes response_policy:special"},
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

constexpr CommandSpec kConfigRows[] = {
    {.name = "config",
     .arity = -2,
     .since = "2.0.0",
     .summary = "A container for commands that look at options.",
     .subcommands = kConfigTable},
};

}  // namespace

constinit const std::span<const CommandSpec> kConfigCommands =
    command_rows<kConfigRows, kServerGroup>();

}  // namespace cobnut
