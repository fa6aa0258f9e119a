// FT.CONFIG: the older names of the search options, and of some limits that are fixed here.
#include "base/numbers.h"
#include "base/text.h"
#include "command/well_formed.h"
#include "commands/families.h"
#include "commands/search/search_support.h"
#include "config/config_command.h"

namespace cobnut {
namespace {

struct SearchSetting {
  Bytes name;
  Bytes fixed_value;
  Bytes option = {};  // its name for CONFIG SET
  int64_t Options::*field = nullptr;
};

constexpr SearchSetting kSearchSettings[] = {
    {"DEFAULT_DIALECT", {}, "search-default-dialect", &Options::search_default_dialect},
    {"TIMEOUT", {}, "search-timeout", &Options::search_timeout},
    {"CURSOR_MAX_IDLE", "300000"},
    {"MAXAGGREGATERESULTS", "1000000"},
    {"MAXEXPANSIONS", "100000"},
    {"MAXPREFIXEXPANSIONS", "100000"},
    {"MAXSEARCHRESULTS", "1000000"},
    {"MINPREFIX", "2"},
    {"ON_TIMEOUT", "fail"},
};

void cmd_ft_config_get(Context& cx, Args args) {
  const std::string pattern = to_upper(args[2]);
  const auto is_asked = [&](const SearchSetting& each) { return glob_match(pattern, each.name); };
  const auto count = static_cast<size_t>(std::ranges::count_if(kSearchSettings, is_asked));
  cx.reply.resp() == 2 ? cx.reply.array(count) : cx.reply.map(count);
  for (const SearchSetting& setting : kSearchSettings) {
    if (!is_asked(setting)) continue;
    if (cx.reply.resp() == 2) cx.reply.array(2);
    cx.reply.bulk(setting.name);
    setting.field != nullptr ? cx.reply.bulk_integer(cx.server.options.current().*setting.field)
                             : cx.reply.bulk(setting.fixed_value);
  }
}

void cmd_ft_config_set(Context& cx, Args args) {
  const std::string name = to_upper(args[2]);
  const SearchSetting* const setting =
      std::ranges::find(kSearchSettings, name, &SearchSetting::name);
  if (setting == std::end(kSearchSettings))
    return cx.reply.error("ERR the option " + printable(name, 128) + " is not supported");
  if (setting->field == nullptr) {
    if (equal_ignore_case(args[3], setting->fixed_value)) return cx.reply.ok();
    return cx.reply.error("ERR " + name + " is fixed at " + std::string(setting->fixed_value));
  }
  const ConfigPair pair(setting->option, args[3]);
  const Status set = cx.server.options.update([&](Options& options) {
    return config_set(options, {&pair, 1}, false);
  });
  set.ok() ? cx.reply.ok() : cx.reply.error(set.error());
}

constexpr uint64_t kConfiguresSearch = kAdmin | kNoscript | kLoading | kStale | kSolo;

constexpr CommandSpec kSearchConfigSubcommands[] = {
    search_row({.name = "ft.config|get",
                .run = cmd_ft_config_get,
                .arity = 3,
                .flags = kConfiguresSearch,
                .complexity = "O(1)",
                .summary = "Returns search options.",
                .syntax = "option"}),
    search_row({.name = "ft.config|set",
                .run = cmd_ft_config_set,
                .arity = 4,
                .flags = kConfiguresSearch,
                .complexity = "O(1)",
                .summary = "Changes a search option of this node.",
                .syntax = "option value"}),
};

constexpr CommandSpec kSearchConfigRows[] = {
    search_row({.name = "ft.config",
                .arity = -2,
                .complexity = "Depends on subcommand.",
                .summary = "A container for commands on search options.",
                .subcommands = kSearchConfigSubcommands}),
};
static_assert(well_formed(kSearchConfigRows));

}  // namespace

constinit const std::span<const CommandSpec> kSearchConfigCommands{kSearchConfigRows};

}  // namespace cobnut
