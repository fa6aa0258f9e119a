// ACL: users, their rights, and what was refused. server_state/users.h keeps them.
#include <algorithm>
#include <memory>
#include <set>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "base/random.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/introspection.h"
#include "command_api/table.h"
#include "commands/families.h"
#include "commands/search/index_permissions.h"
#include "executor/admission/access_check.h"
#include "server_state/user_sources.h"
#include "settings/requests.h"

namespace cobnut {
namespace {

// The full names of the commands and subcommands in a category.
std::vector<Bytes> names_in_category(const AclCategory& category) {
  std::vector<Bytes> names;
  const auto look_at = [&](const CommandSpec& spec) {
    if (category.includes(spec)) names.push_back(spec.name);
  };
  for (const CommandSpec* spec : command_table().all()) {
    look_at(*spec);
    for (const CommandSpec& subcommand : spec->subcommands) look_at(subcommand);
  }
  return names;
}

void cmd_acl_cat(Context& cx, Args args) {
  constexpr int kShownMax = 128;
  if (args.size() > 3) return reply_subcommand_syntax(cx, args);
  const std::span<const std::string_view> known = acl_categories();
  if (args.size() == 2) return reply_bulk_array(cx.reply, known);
  const auto category =
      std::ranges::find_if(known, [&](Bytes name) { return equal_ignore_case(name, args[2]); });
  if (category == known.end())
    return cx.reply.error_format(err::kUnknownCategory, std::min(shown_size(args[2]), kShownMax),
                                 args[2].data());
  const std::vector<Bytes> names = names_in_category(AclCategory(*category));
  cx.reply.array(names.size());
  // Redis 8 lists only the commands of search in capitals.
  for (const Bytes name : names)
    cx.reply.bulk(name.starts_with("ft.") ? to_upper(name) : std::string(name));
}

void cmd_acl_genpass(Context& cx, Args args) {
  constexpr int64_t kBitsDefault = 256, kBitsMax = 4096, kBitsOfDigit = 4;
  if (args.size() > 3) return reply_subcommand_syntax(cx, args);
  const std::optional<int64_t> bits =
      args.size() == 3 ? integer_argument(cx, args[2]) : std::optional(kBitsDefault);
  if (!bits) return;
  if (*bits <= 0 || *bits > kBitsMax) return cx.reply.error(err::kPasswordBits);
  cx.reply.bulk(random_hex(static_cast<size_t>((*bits + kBitsOfDigit - 1) / kBitsOfDigit)));
}

// -- looking at users

void cmd_acl_whoami(Context& cx, Args) {
  cx.reply.bulk(cx.server.clients.user_name(cx.session->info()));
}

template <bool kWithRules>
void cmd_acl_list(Context& cx, Args) {
  const acl::UserList users = cx.server.users.all();
  cx.reply.array(users.size());
  for (const auto& [name, user] : users) cx.reply.bulk(kWithRules ? acl::user_line(*user) : name);
}

void reply_selector_fields(Reply& reply, const acl::Selector& selector) {
  reply_pair(reply, "commands", selector.commands_text());
  reply_pair(reply, "keys", selector.keys_text());
  reply_pair(reply, "channels", selector.channels_text());
}

void cmd_acl_getuser(Context& cx, Args args) {
  const acl::UserPointer user = cx.server.users.find(args[2]);
  if (user == nullptr) return cx.reply.null();
  cx.reply.map(6);
  cx.reply.bulk("flags");
  reply_bulk_set(cx.reply, user->flags());
  cx.reply.bulk("passwords");
  reply_bulk_array(cx.reply, user->password_hashes());
  reply_selector_fields(cx.reply, user->root());
  cx.reply.bulk("selectors");
  cx.reply.array(user->selectors().size());
  for (const acl::Selector& selector : user->selectors()) {
    cx.reply.map(3);
    reply_selector_fields(cx.reply, selector);
  }
}

void cmd_acl_dryrun(Context& cx, Args args) {
  const acl::UserPointer user = cx.server.users.find(args[2]);
  if (user == nullptr)
    return cx.reply.error_format(err::kUserNotFound, shown_size(args[2]), args[2].data());
  const std::span<const Bytes> argv = args.argv().subspan(3);
  const CommandSpec* const spec = command_table().resolve(argv);
  if (spec == nullptr || unknown_subcommand(*spec, argv.size()))
    return cx.reply.error_format(err::kCommandNotFound, shown_size(argv[0]), argv[0].data());
  if (!routable(spec, argv)) {
    return cx.reply.error("ERR wrong number of arguments for '" + std::string(spec->name) +
                          "' command");
  }
  if (const std::optional<Denial> denial = denial_of(*user, *spec, argv))
    return cx.reply.bulk(denial_text(*denial, *user, *spec, argv, true));
  if ((spec->flags & kSearches) && !may_use_indexes(cx.server, *user, *spec, argv))
    return cx.reply.bulk("User " + user->name() +
                         " has no permissions to access all keys of the index");
  cx.reply.ok();
}

// -- changing users

// I35. While the keys are loaded no command uses them, and a change need not wait for their shards.
void shards_for_rights(const Server& server, Args, ShardSet& wanted) {
  if (server.lifecycle.has_data() && !shares_settings(server)) wanted.add_all();
}

void log_warnings_about_rules(Server& server, const acl::UserList& users) {
  const acl::RuleContext context = server.users.rule_context(server.options.current());
  for (const std::string& warning : warnings_about_rules(users, context.catalog))
    log::warning("config", "{}", warning);
}

using UserNames = std::set<SettingName>;

SettingName setting_of_user(Bytes name) { return {SettingKind::kUser, std::string(name)}; }

// `words` are the user's name and its rules.
SettingsKeeper::Edit user_edit(Server& server, std::vector<std::string> words) {
  return [&server, words = std::move(words)](SettingsDraft& draft) -> Result<UserNames> {
    const Status changed =
        acl::change_user(draft.users, words[0], std::vector<Bytes>(words.begin() + 1, words.end()),
                         server.users.rule_context(draft.options));
    if (!changed.ok()) return Error{"ERR " + changed.error()};
    return UserNames{setting_of_user(words[0])};
  };
}

void cmd_acl_setuser(Context& cx, Args args) {
  Server& server = cx.server;
  const auto then = [&server, name = std::string(args[2])](Reply& reply) {
    if (const acl::UserPointer user = server.users.find(name))
      log_warnings_about_rules(server, {{name, user}});
    reply.ok();
  };
  if (shares_settings(server)) {
    return share_change(cx, args, user_edit(server, {args.argv().begin() + 2, args.argv().end()}),
                        then);
  }
  const Status changed = server.users.change(*cx.session, args[2], args.argv().subspan(3));
  if (!changed.ok()) return cx.reply.error("ERR " + changed.error());
  keep_in_force(cx, {setting_of_user(args[2])});
  then(cx.reply);
}

// A user that the master lacks is recorded too, since the file of another member may have it.
void share_user_deletions(Context& cx, Args args, std::vector<std::string> names) {
  const auto deleted = std::make_shared<size_t>(0);
  const auto edit = [deleted, names = std::move(names)](SettingsDraft& draft) -> Result<UserNames> {
    UserNames settings;
    *deleted = 0;
    for (const std::string& name : names) {
      *deleted += draft.users.erase(name);
      if (acl::name_error(name).empty()) settings.insert(setting_of_user(name));
    }
    return settings;
  };
  share_change(cx, args, edit,
               [deleted](Reply& reply) { reply.integer(static_cast<int64_t>(*deleted)); });
}

void cmd_acl_deluser(Context& cx, Args args) {
  const std::span<const Bytes> names = args.argv().subspan(2);
  if (std::ranges::find(names, acl::kDefaultUser) != names.end())
    return cx.reply.error(err::kDefaultUserStays);
  if (shares_settings(cx.server))
    return share_user_deletions(cx, args, {names.begin(), names.end()});
  cx.reply.integer(static_cast<int64_t>(cx.server.users.remove(*cx.session, names)));
  UserNames settings;
  for (const Bytes name : names) settings.insert(setting_of_user(name));
  keep_in_force(cx, settings);
}

Result<acl::UserList> load_aclfile(Server& server, const Options& options) {
  Result<acl::UserList> users =
      read_aclfile(options.aclfile, server.users.rule_context(options), options.requirepass);
  if (users.ok()) return users;
  return Error{"ERR " + as_one_line(users.error()) + ". No user was changed"};
}

void share_loaded_users(Context& cx, Args args) {
  Server& server = cx.server;
  const auto edit = [&server](SettingsDraft& draft) -> Result<UserNames> {
    Result<acl::UserList> users = load_aclfile(server, draft.options);
    RETURN_IF_ERROR(users);
    return take_loaded_users(server, *users, draft);
  };
  share_change(cx, args, edit, [&server](Reply& reply) {
    log_warnings_about_rules(server, server.users.all());
    note_files_in_force(server, server.options.current(), server.users.all());
    reply.ok();
  });
}

// Only the edits of the file count, so what commands have revoked stays revoked.
void keep_loaded_users(Context& cx, const acl::UserList& loaded) {
  Server& server = cx.server;
  SettingsDraft draft{server.options.current(), server.users.all()};
  Result<UserNames> names = take_loaded_users(server, loaded, draft);
  if (!names.ok()) return cx.reply.error(names.error());
  log_warnings_about_rules(server, draft.users);
  server.users.replace(cx.session, draft.users);
  keep_in_force(cx, *names);
  note_files_in_force(server, draft.options, draft.users);
  cx.reply.ok();
}

void cmd_acl_load(Context& cx, Args args) {
  Server& server = cx.server;
  const Options& options = server.options.current();
  if (options.aclfile.empty()) return cx.reply.error(err::kNoAclFile);
  if (shares_settings(server)) return share_loaded_users(cx, args);
  Result<acl::UserList> users = load_aclfile(server, options);
  if (!users.ok()) return cx.reply.error(users.error());
  if (keeps_settings(server)) return keep_loaded_users(cx, *users);
  log_warnings_about_rules(server, *users);
  server.users.replace(cx.session, *users);
  note_files_in_force(server, options, *users);
  cx.reply.ok();
}

void cmd_acl_save(Context& cx, Args) {
  const Options& options = cx.server.options.current();
  if (options.aclfile.empty()) return cx.reply.error(err::kNoAclFile);
  if (!options.requirepass.empty() && cx.server.users.default_is_open()) {
    return cx.reply.error(
        "ERR The user default has nopass although requirepass is set, so the next start would "
        "refuse the file. Give that user a password, or remove requirepass");
  }
  const Status written = write_aclfile(options.aclfile, cx.server.users);
  if (!written.ok()) {
    log::warning("config", "ACL SAVE: {}; the file is as it was", written.error());
    return cx.reply.error("ERR " + written.error());
  }
  note_files_in_force(cx.server, options, cx.server.users.all());
  cx.reply.ok();
}

// -- ACL LOG

void reply_denial(Reply& reply, const acl::DenialLog::Entry& entry, int64_t now_ms) {
  constexpr Bytes kReasonNames[acl::kReasons] = {"auth", "command", "key", "channel", "tls-cert"};
  reply.map(10);
  reply_pair(reply, "count", entry.count);
  reply_pair(reply, "reason", kReasonNames[static_cast<size_t>(entry.reason)]);
  reply_pair(reply, "context", entry.context);
  reply_pair(reply, "object", entry.object);
  reply_pair(reply, "username", entry.user);
  reply.bulk("age-seconds");
  reply.real(static_cast<double>(now_ms - entry.updated_ms) / 1000);
  reply_pair(reply, "client-info", entry.client);
  reply_pair(reply, "entry-id", entry.id);
  reply_pair(reply, "timestamp-created", entry.created_ms);
  reply_pair(reply, "timestamp-last-updated", entry.updated_ms);
}

void cmd_acl_log(Context& cx, Args args) {
  constexpr int64_t kUsualCount = 10;
  if (args.size() > 3) return reply_subcommand_syntax(cx, args);
  acl::DenialLog& denials = cx.server.users.denials;
  if (args.size() == 3 && equal_ignore_case(args[2], "reset")) {
    denials.clear();
    return cx.reply.ok();
  }
  const std::optional<int64_t> count =
      args.size() == 3 ? integer_argument(cx, args[2]) : std::optional(kUsualCount);
  if (!count) return;
  const auto entries = denials.newest(static_cast<size_t>(std::max<int64_t>(*count, 0)));
  const int64_t now_ms = wall_clock_ms();
  cx.reply.array(entries.size());
  for (const acl::DenialLog::Entry& entry : entries) reply_denial(cx.reply, entry, now_ms);
}

constexpr Bytes kAclHelp[] = {
    "CAT [<category>]",
    "    The categories of commands, or the commands in one of them.",
    "DELUSER <username> [<username> ...]",
    "    Delete users, and close their connections.",
    "DRYRUN <username> <command> [<arg> ...]",
    "    Whether the user may run the request. It is not run.",
    "GENPASS [<bits>]",
    "    A random password of 256 bits, or of as many as you say.",
    "GETUSER <username>",
    "    The flags, password hashes and rights of a user.",
    "LIST",
    "    All users with their rules, as an aclfile has them.",
    "LOAD",
    "    Replace all users by those of the aclfile.",
    "LOG [<count> | RESET]",
    "    The latest logins and requests that were refused, or forget them.",
    "SAVE",
    "    Write all users to the aclfile.",
    "SETUSER <username> [<rule> ...]",
    "    Make a user, or change it by these rules.",
    "USERS",
    "    The names of all users.",
    "WHOAMI",
    "    The user of this connection.",
};

// Rules hold passwords, and a name may be one that was typed in the wrong place.
bool acl_arg_secret(Args, size_t arg_index) { return arg_index >= 2; }

constexpr uint64_t kAnytime = kNoscript | kLoading | kStale;
constexpr uint64_t kManaging = kAnytime | kAdmin | kSolo;
constexpr Bytes kOnAllNodes = "request_policy:all_nodes response_policy:all_succeeded";

constexpr CommandSpec kAclTable[] = {
    {.name = "acl|cat",
     .run = cmd_acl_cat,
     .arity = -2,
     .flags = kAnytime | kSolo,
     .since = "6.0.0",
     .complexity = "O(N) where N is the number of commands",
     .summary = "Lists the categories of commands, or the commands in one of them.",
     .syntax = "[category]"},
    {.name = "acl|deluser",
     .run = cmd_acl_deluser,
     .arity = -3,
     .flags = kManaging | kAtHome,
     .route = Route::kCustom,
     .shards = shards_for_rights,
     .since = "6.0.0",
     .complexity = "O(N) where N is the number of clients",
     .summary = "Deletes users, and closes their connections.",
     .syntax = "username...",
     .tips = kOnAllNodes,
     .secret = acl_arg_secret},
    {.name = "acl|dryrun",
     .run = cmd_acl_dryrun,
     .arity = -4,
     .flags = kManaging,
     .since = "7.0.0",
     .complexity = "O(N) where N is the number of arguments",
     .summary = "Tells whether a user may run a request, and does not run it.",
     .syntax = "username command [arg...]"},
    {.name = "acl|genpass",
     .run = cmd_acl_genpass,
     .arity = -2,
     .flags = kAnytime | kSolo,
     .since = "6.0.0",
     .complexity = "O(1)",
     .summary = "Makes a random password.",
     .syntax = "[bits:integer]"},
    {.name = "acl|getuser",
     .run = cmd_acl_getuser,
     .arity = 3,
     .flags = kManaging,
     .since = "6.0.0",
     .complexity = "O(N) where N is the number of its rules",
     .summary = "Returns the rules of a user.",
     .syntax = "username",
     .history = "6.2.0 Channels.\n7.0.0 Selectors. Keys and channels as rules.\n",
     .secret = acl_arg_secret},
    help_row<kAclHelp>("acl|help", "Explains the subcommands of ACL.", "6.0.0"),
    {.name = "acl|list",
     .run = cmd_acl_list<true>,
     .arity = 2,
     .flags = kManaging,
     .since = "6.0.0",
     .complexity = "O(N) where N is the number of users",
     .summary = "Lists all users with their rules."},
    {.name = "acl|load",
     .run = cmd_acl_load,
     .arity = 2,
     .flags = kManaging | kAtHome,
     .route = Route::kCustom,
     .shards = shards_for_rights,
     .since = "6.0.0",
     .complexity = "O(N) where N is the number of users",
     .summary = "Replaces all users by those of the aclfile."},
    {.name = "acl|log",
     .run = cmd_acl_log,
     .arity = -2,
     .flags = kManaging,
     .since = "6.0.0",
     .complexity = "O(N) where N is the number of entries shown",
     .summary = "Lists the latest logins and requests that were refused.",
     .syntax = "[operation{count:integer | RESET}]",
     .history = "7.2.0 The id and the times of an entry.\n"},
    {.name = "acl|save",
     .run = cmd_acl_save,
     .arity = 2,
     .flags = kManaging,
     .since = "6.0.0",
     .complexity = "O(N) where N is the number of users",
     .summary = "Writes all users to the aclfile.",
     .tips = kOnAllNodes},
    {.name = "acl|setuser",
     .run = cmd_acl_setuser,
     .arity = -3,
     .flags = kManaging | kAtHome,
     .route = Route::kCustom,
     .shards = shards_for_rights,
     .since = "6.0.0",
     .complexity = "O(N+M) where N is the number of rules and M the number of clients",
     .summary = "Makes a user, or changes its rules.",
     .syntax = "username [rule...]",
     .tips = kOnAllNodes,
     .history = "6.2.0 Channels.\n7.0.0 Selectors, and keys that are only read or written.\n",
     .secret = acl_arg_secret},
    {.name = "acl|users",
     .run = cmd_acl_list<false>,
     .arity = 2,
     .flags = kManaging,
     .since = "6.0.0",
     .complexity = "O(N) where N is the number of users",
     .summary = "Lists the names of all users."},
    {.name = "acl|whoami",
     .run = cmd_acl_whoami,
     .arity = 2,
     .flags = kAnytime,
     .since = "6.0.0",
     .complexity = "O(1)",
     .summary = "Returns the user of the connection."},
};

constexpr CommandSpec kAclRows[] = {
    {.name = "acl",
     .arity = -2,
     .since = "6.0.0",
     .summary = "A container for commands about users and their rights.",
     .subcommands = kAclTable},
};

}  // namespace

constinit const std::span<const CommandSpec> kAclCommands = command_rows<kAclRows, kServerGroup>();

}  // namespace cobnut
