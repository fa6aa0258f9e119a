// FT.CONFIG: the older names of the search options, and of some limits that are fixed here.
#include "base/errors.h"
#include "base/log.h"
#include "base/numbers.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "commands/families.h"
#include "commands/search/search_support.h"
#include "config/config_command.h"
#include "settings/option_changes.h"

namespace cobnut {
namespace {

struct SearchSetting {
  Bytes name;
  Bytes description;
  Bytes fixed_value;
  Bytes option = {};  // its name for CONFIG SET
  int64_t Options::*field = nullptr;
};

constexpr SearchSetting kSearchSettings[] = {
    {"DEFAULT_DIALECT", "The dialect of a query without DIALECT", "", "search-default-dialect",
     &Options::search_default_dialect},
    {"TIMEOUT", "Milliseconds after which a query fails", "", "search-timeout",
     &Options::search_timeout},
    {"CURSOR_MAX_IDLE", "Milliseconds after which an idle cursor ends", "300000"},
    {"MAXAGGREGATERESULTS", "The most rows of FT.AGGREGATE", "1000000"},
    {"MAXEXPANSIONS", "Another name of MAXPREFIXEXPANSIONS", "100000"},
    {"MAXPREFIXEXPANSIONS", "The most terms that one pattern may match", "100000"},
    {"MAXSEARCHRESULTS", "The most rows of FT.SEARCH", "1000000"},
    {"MINPREFIX", "The fewest bytes of a prefix, suffix or infix", "", "search-min-prefix",
     &Options::search_min_prefix},
    {"ON_TIMEOUT", "What a query does at its timeout", "fail"},
};

void reply_search_settings(Context& cx, Bytes glob, bool describes) {
  const std::string pattern = to_upper(glob);
  const auto is_asked = [&](const SearchSetting& each) { return glob_match(pattern, each.name); };
  const auto count = static_cast<size_t>(std::ranges::count_if(kSearchSettings, is_asked));
  cx.reply.resp() == 2 ? cx.reply.array(count) : cx.reply.map(count);
  for (const SearchSetting& setting : kSearchSettings) {
    if (!is_asked(setting)) continue;
    if (cx.reply.resp() == 2) cx.reply.array(describes ? 5 : 2);
    cx.reply.bulk(setting.name);
    if (describes) {
      if (cx.reply.resp() == 3) cx.reply.map(2);
      cx.reply.simple("Description");
      cx.reply.simple(setting.description);
      cx.reply.simple("Value");
    }
    setting.field != nullptr ? cx.reply.bulk_integer(cx.server.options.current().*setting.field)
                             : cx.reply.bulk(setting.fixed_value);
  }
}

void cmd_ft_config_get(Context& cx, Args args) { reply_search_settings(cx, args[2], false); }

void cmd_ft_config_help(Context& cx, Args args) {
  constexpr Bytes kLines[] = {
      "GET <pattern>",        "    Returns the search options that match.",
      "SET <option> <value>", "    Changes a search option of this node.",
      "HELP <pattern>",       "    Describes the search options that match.",
  };
  if (args.size() > 3) return cx.reply.error(err::kSyntax);
  args.size() == 2 ? reply_help(cx, kLines) : reply_search_settings(cx, args[2], true);
}

// Applications raise Redis's maxima when they start, and would stop at an error. A query that
// exceeds ours fails, so no result is cut unnoticed.
void set_fixed_setting(Context& cx, const SearchSetting& setting, Bytes value) {
  if (equal_ignore_case(value, setting.fixed_value)) return cx.reply.ok();
  const std::string fact =
      std::string(setting.name) + " is fixed at " + std::string(setting.fixed_value);
  if (!setting.name.starts_with("MAX") || !parse_int(value)) return cx.reply.error("ERR " + fact);
  log::warning("search", "FT.CONFIG SET has no effect: {}", fact);
  cx.reply.ok();
}

void cmd_ft_config_set(Context& cx, Args args) {
  const std::string name = to_upper(args[2]);
  const SearchSetting* const setting =
      std::ranges::find(kSearchSettings, name, &SearchSetting::name);
  if (setting == std::end(kSearchSettings))
    return cx.reply.error("ERR the option " + printable(name, 128) + " is not supported");
  if (setting->field == nullptr) return set_fixed_setting(cx, *setting, args[3]);
  const ConfigPair pair(setting->option, args[3]);
  set_options(cx, args, {&pair, 1});
}

constexpr uint64_t kConfiguresSearch = kAdmin | kNoscript | kLoading | kStale | kSolo;

constexpr CommandSpec kSearchConfigSubcommands[] = {
    {.name = "ft.config|get",
     .run = cmd_ft_config_get,
     .arity = 3,
     .flags = kConfiguresSearch,
     .complexity = "O(1)",
     .summary = "Returns search options.",
     .syntax = "option"},
    {.name = "ft.config|help",
     .run = cmd_ft_config_help,
     .arity = -2,
     .flags = kConfiguresSearch,
     .complexity = "O(1)",
     .summary = "Explains the subcommands of FT.CONFIG, or search options.",
     .syntax = "[option]"},
    {.name = "ft.config|set",
     .run = cmd_ft_config_set,
     .arity = 4,
     .flags = kConfiguresSearch,
     .complexity = "O(1)",
     .summary = "Changes a search option of this node.",
     .syntax = "option value"},
};

constexpr CommandSpec kSearchConfigRows[] = {
    {.name = "ft.config",
     .arity = -2,
     .acl = "@search",
     .summary = "A container for commands on search options.",
     .subcommands = kSearchConfigSubcommands},
};

}  // namespace

constinit const std::span<const CommandSpec> kSearchConfigCommands =
    command_rows<kSearchConfigRows, kSearchGroup>();

}  // namespace cobnut
