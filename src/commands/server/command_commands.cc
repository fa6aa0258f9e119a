// COMMAND: the command table as clients may read it, all of it derived from the rows.
#include <algorithm>
#include <array>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/modules.h"
#include "base/mutex.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/introspection.h"
#include "command_api/key_access.h"
#include "command_api/table.h"
#include "commands/families.h"
#include "commands/server/command_docs.h"
#include "resp/reply_text.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

// By its full name, "get" or "client|list"; nullptr: unknown.
const CommandSpec* find_by_full_name(Bytes name) {
  const size_t bar = name.find('|');
  if (bar == Bytes::npos) return command_table().find(name);
  const Bytes argv[] = {name.substr(0, bar), name.substr(bar + 1)};
  const CommandSpec* spec = command_table().resolve(argv);
  const bool found = spec != nullptr && spec->name.find('|') != Bytes::npos;
  return found ? spec : nullptr;
}

// -- COMMAND INFO

void reply_status_set(Reply& reply, std::span<const Bytes> argv, Bytes prefix) {
  reply.set(argv.size());
  for (const Bytes arg : argv) reply.simple(std::string(prefix) + std::string(arg));
}

void reply_unknown(Reply& reply, Bytes name) {
  reply.bulk(name);
  reply.map(2);
  reply_pair(reply, "type", "unknown");
  reply.bulk("spec");
  reply.map(0);
}

// Where the keys begin: at an argument's index, or after an argument.
void reply_begin_search(Reply& reply, const KeySpec& keys) {
  if (keys.first == 0) return reply_unknown(reply, "begin_search");
  reply.bulk("begin_search");
  reply.map(2);
  reply_pair(reply, "type", keys.keyword != nullptr ? "keyword" : "index");
  reply.bulk("spec");
  if (keys.keyword != nullptr) {
    reply.map(2);
    reply_pair(reply, "keyword", keys.keyword);
    reply_pair(reply, "startfrom", keys.first);
  } else {
    reply.map(1);
    reply_pair(reply, "index", keys.count_at > 0 ? keys.count_at : keys.first);
  }
}

// How many there are from there on: up to a last one, or as many as an argument says.
void reply_find_keys(Reply& reply, const KeySpec& keys) {
  if (keys.first == 0) return reply_unknown(reply, "find_keys");
  reply.bulk("find_keys");
  reply.map(2);
  const bool counted = keys.count_at > 0;
  reply_pair(reply, "type", counted ? "keynum" : "range");
  reply.bulk("spec");
  reply.map(3);
  if (counted) {
    reply_pair(reply, "keynumidx", 0);
    reply_pair(reply, "firstkey", keys.first - keys.count_at);
    reply_pair(reply, "keystep", keys.step);
  } else {
    reply_pair(reply, "lastkey", keys.last < 0 ? keys.last : keys.last - keys.first);
    reply_pair(reply, "keystep", keys.step);
    // Half of the arguments after a keyword are keys, unless it is searched from the end.
    reply_pair(reply, "limit", keys.keyword != nullptr && keys.first > 0 && keys.last < 0 ? 2 : 0);
  }
}

void reply_key_uses(Reply& reply, const CommandSpec& spec) {
  const std::vector<KeyUse> uses = key_uses(spec);
  reply.set(uses.size());
  for (const KeyUse& use : uses) {
    reply.map(3);
    reply.bulk("flags");
    reply_status_set(reply, flag_names(use.flags), "");
    reply_begin_search(reply, use.keys);
    reply_find_keys(reply, use.keys);
  }
}

void write_command_info(Reply& reply, const CommandSpec& spec) {
  const KeySpec keys = spec.keys.movable() ? KeySpec{} : spec.keys;
  reply.array(10);
  reply.bulk(spec.name);
  reply.integer(spec.arity);
  reply_status_set(reply, flag_names(spec), "");
  reply.integer(keys.first);
  reply.integer(keys.last);
  reply.integer(keys.step);
  reply_status_set(reply, acl_categories(spec), "@");
  reply_bulk_set(reply, split_words<Bytes>(spec.tips));
  reply_key_uses(reply, spec);
  if (spec.subcommands.empty()) return reply.set(0);
  reply.array(spec.subcommands.size());
  for (const CommandSpec& subcommand : spec.subcommands) write_command_info(reply, subcommand);
}

// A row never changes, and many clients ask for all rows whenever they connect. So its reply is
// kept from its first use on, for each version of the protocol.
void reply_infos(Reply& reply, std::span<const CommandSpec* const> specs) {
  struct Texts {
    Mutex mutex;
    // By the address of the row's name, which is a literal.
    std::unordered_map<const void*, std::array<std::string, 2>> by_row GUARDED_BY(mutex);
  };
  static Texts texts;
  const MutexLock lock(texts.mutex);
  for (const CommandSpec* spec : specs) {
    std::string& text = texts.by_row[spec->name.data()][reply.resp() == 2 ? 0 : 1];
    if (text.empty())
      text = reply_text(reply.resp(), [&](Reply& kept) { write_command_info(kept, *spec); });
    reply.output().append(text);
  }
}

void reply_info(Context& cx, const CommandSpec* spec) {
  if (spec == nullptr) return cx.reply.null();
  reply_infos(cx.reply, {&spec, 1});
}

void cmd_command(Context& cx, Args) {
  const auto all = command_table().all();
  cx.reply.array(all.size());
  reply_infos(cx.reply, all);
}

void cmd_command_info(Context& cx, Args args) {
  if (args.size() == 2) return cmd_command(cx, args);
  cx.reply.array(args.size() - 2);
  for (const Bytes name : args.argv().subspan(2)) reply_info(cx, find_by_full_name(name));
}

void cmd_command_count(Context& cx, Args) {
  cx.reply.integer(static_cast<int64_t>(command_table().all().size()));
}

// -- COMMAND LIST

struct ListFilter {
  std::optional<Bytes> pattern, module;
  std::optional<AclCategory> category;
};

bool matches(const ListFilter& filter, const CommandSpec& spec) {
  if (filter.module) {
    return std::ranges::any_of(kBuiltInModules, [&](const BuiltInModule& module) {
      return equal_ignore_case(module.name, *filter.module) &&
             std::ranges::count(module.groups, spec.group) > 0;
    });
  }
  if (filter.pattern) return glob_match(*filter.pattern, spec.name, true);
  return !filter.category || filter.category->includes(spec);
}

void cmd_command_list(Context& cx, Args args) {
  std::string category;
  ListFilter filter;
  if (args.size() != 2) {
    if (args.size() != 5 || !equal_ignore_case(args[2], "filterby"))
      return cx.reply.error(err::kSyntax);
    if (equal_ignore_case(args[3], "module")) {
      filter.module = args[4];
    } else if (equal_ignore_case(args[3], "aclcat")) {
      category = to_lower(args[4]);
      filter.category.emplace(category);
    } else if (equal_ignore_case(args[3], "pattern")) {
      filter.pattern = args[4];
    } else {
      return cx.reply.error(err::kSyntax);
    }
  }
  std::vector<Bytes> names;
  for (const CommandSpec* spec : command_table().all()) {
    if (matches(filter, *spec)) names.push_back(spec->name);
    for (const CommandSpec& subcommand : spec->subcommands) {
      if (matches(filter, subcommand)) names.push_back(subcommand.name);
    }
  }
  reply_bulk_array(cx.reply, names);
}

// -- COMMAND DOCS

void cmd_command_docs(Context& cx, Args args) {
  std::vector<const CommandSpec*> specs;
  for (const Bytes name : args.argv().subspan(2)) {
    const CommandSpec* spec = find_by_full_name(name);
    if (spec != nullptr) specs.push_back(spec);
  }
  const auto all = command_table().all();
  if (args.size() == 2) specs.assign(all.begin(), all.end());
  reply_docs(cx.reply, specs);
}

// -- COMMAND GETKEYS, GETKEYSANDFLAGS

struct UsedKey {
  Bytes key;
  KeyFlags flags;
};

// The keys of the request after "COMMAND GETKEYS". Nothing: the error is replied.
std::optional<std::vector<UsedKey>> used_keys(Context& cx, Args args) {
  const std::span<const Bytes> argv = args.argv().subspan(2);
  const CommandSpec* spec = command_table().resolve(argv);
  if (spec == nullptr || (argv.size() > 1 && !spec->subcommands.empty()))
    return nothing(cx, err::kInvalidCommand);
  const std::vector<KeyUse> uses = key_uses(*spec);
  if (uses.empty() || uses.front().flags.has(KeyFlags::kNotKey))
    return nothing(cx, err::kNoKeyArguments);
  if (!arity_matches(*spec, argv.size())) return nothing(cx, err::kInvalidKeyArity);
  std::vector<UsedKey> keys;
  for_each_access(*spec, argv, 0, [&](const KeyAccess& access) {
    if (access.row_flags.has(KeyFlags::kAnyNamed)) keys.push_back({access.name(), access.flags()});
  });
  const auto has_bad_count = [&](const KeyUse& use) {
    return use.keys.count_at > 0 && key_range_by_rule(use.keys, argv).count == 0;
  };
  const bool lacks_keys = keys.empty() || std::ranges::any_of(uses, has_bad_count);
  if (lacks_keys && !(spec->flags & kNoMandatoryKeys))
    return nothing(cx, err::kInvalidKeyArguments);
  return keys;
}

void cmd_command_getkeys(Context& cx, Args args) {
  const auto keys = used_keys(cx, args);
  if (!keys) return;
  cx.reply.array(keys->size());
  for (const UsedKey& used : *keys) cx.reply.bulk(used.key);
}

void cmd_command_getkeysandflags(Context& cx, Args args) {
  const auto keys = used_keys(cx, args);
  if (!keys) return;
  cx.reply.array(keys->size());
  for (const UsedKey& used : *keys) {
    cx.reply.array(2);
    cx.reply.bulk(used.key);
    reply_status_set(cx.reply, flag_names(used.flags), "");
  }
}

void cmd_command_help(Context& cx, Args) {
  constexpr Bytes kLines[] = {
      "(no subcommand)",
      "    What the server tells of all its commands.",
      "COUNT",
      "    How many commands there are, subcommands not counted.",
      "DOCS [<command-name> ...]",
      "    What a reader wants to know of some commands, or of all: arguments, versions, cost.",
      "GETKEYS <full-command>",
      "    The keys in a whole request.",
      "GETKEYSANDFLAGS <full-command>",
      "    The keys in a whole request, each with what is done to it.",
      "INFO [<command-name> ...]",
      "    What the server tells of some commands, or of all.",
      "LIST [FILTERBY (MODULE <module> | ACLCAT <category> | PATTERN <pattern>)]",
      "    The names of all commands, or of some.",
  };
  reply_help(cx, kLines);
}

constexpr uint64_t kIntrospectionFlags = kLoading | kStale;

constexpr CommandSpec kCommandTable[] = {
    {.name = "command|count",
     .run = cmd_command_count,
     .arity = 2,
     .flags = kIntrospectionFlags,
     .acl = "@connection",
     .since = "2.8.13",
     .complexity = "O(1)",
     .summary = "Counts the commands."},
    {.name = "command|docs",
     .run = cmd_command_docs,
     .arity = -2,
     .flags = kIntrospectionFlags | kSolo,
     .acl = "@connection",
     .since = "7.0.0",
     .complexity = "O(N) where N is the number of commands asked for",
     .summary = "Returns what a reader wants to know of some commands.",
     .syntax = "[command-name...]",
     .tips = "nondeterministic_output_order"},
    {.name = "command|getkeys",
     .run = cmd_command_getkeys,
     .arity = -3,
     .flags = kIntrospectionFlags,
     .acl = "@connection",
     .since = "2.8.13",
     .complexity = "O(N) where N is the number of arguments",
     .summary = "Finds the keys in a request.",
     .syntax = "command [arg...]"},
    {.name = "command|getkeysandflags",
     .run = cmd_command_getkeysandflags,
     .arity = -3,
     .flags = kIntrospectionFlags,
     .acl = "@connection",
     .since = "7.0.0",
     .complexity = "O(N) where N is the number of arguments",
     .summary = "Finds the keys in a request, and what it does to each.",
     .syntax = "command [arg...]"},
    {.name = "command|help",
     .run = cmd_command_help,
     .arity = 2,
     .flags = kIntrospectionFlags,
     .acl = "@connection",
     .since = "5.0.0",
     .complexity = "O(1)",
     .summary = "Explains the subcommands of COMMAND."},
    {.name = "command|info",
     .run = cmd_command_info,
     .arity = -2,
     .flags = kIntrospectionFlags | kSolo,
     .acl = "@connection",
     .since = "2.8.13",
     .complexity = "O(N) where N is the number of commands asked for",
     .summary = "Returns what the server tells of some commands.",
     .syntax = "[command-name...]",
     .tips = "nondeterministic_output_order",
     .history = "7.0.0 Without names: all commands.\n"},
    {.name = "command|list",
     .run = cmd_command_list,
     .arity = -2,
     .flags = kIntrospectionFlags | kSolo,
     .acl = "@connection",
     .since = "7.0.0",
     .complexity = "O(N) where N is the number of commands",
     .summary = "Lists the names of the commands.",
     .syntax = "[FILTERBY filterby{MODULE module-name | ACLCAT category | PATTERN pattern}]",
     .tips = "nondeterministic_output_order"},
};

constexpr CommandSpec kIntrospectionRows[] = {
    {.name = "command",
     .run = cmd_command,
     .arity = -1,
     .flags = kIntrospectionFlags | kSolo,
     .acl = "@connection",
     .since = "2.8.13",
     .complexity = "O(N) where N is the number of commands",
     .summary = "Returns what the server tells of all its commands.",
     .tips = "nondeterministic_output_order",
     .subcommands = kCommandTable},
};

}  // namespace

constinit const std::span<const CommandSpec> kIntrospectionCommands =
    command_rows<kIntrospectionRows, kServerGroup>();

}  // namespace cobnut
