#include "settings/option_changes.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "base/log.h"
#include "settings/requests.h"

namespace cobnut {
namespace {

template <typename Predicate>
bool names_option_that(std::span<const ConfigPair> pairs, Predicate holds) {
  return std::ranges::any_of(pairs, [&](const ConfigPair& pair) {
    const Option* const option = find_option(pair.first);
    return option != nullptr && holds(*option);
  });
}

bool are_pairs_shared(const Server& server, std::span<const ConfigPair> pairs) {
  return shares_settings(server) && names_option_that(pairs, [](const Option& option) {
           return option.runtime == Runtime::kShared;
         });
}

// Sets the name-value `pairs` in `options`, and returns the names of the options that it has set.
Result<std::set<SettingName>> set_pairs(Options& options, std::span<const ConfigPair> pairs,
                                        bool is_local_client) {
  RETURN_IF_ERROR(
      config_set(options, pairs, allows(options.enable_protected_configs, is_local_client)));
  std::set<SettingName> names;
  for (const auto& [name, value] : pairs) {
    if (find_option(name)->is_settable()) names.insert(name_of(*find_option(name)));
  }
  return names;
}

void warn_without_effect(const Options& before, const Options& after,
                         std::span<const ConfigPair> pairs) {
  const std::string ignored = newly_without_effect(before, after, pairs);
  if (!ignored.empty()) log::warning("config", "CONFIG SET without effect here: {}", ignored);
}

void set_and_share(Context& cx, Args args, std::span<const ConfigPair> pairs) {
  const std::vector<std::pair<std::string, std::string>> owned(pairs.begin(), pairs.end());
  const auto edit = [owned, is_local = cx.session->info().local](SettingsDraft& draft) {
    return set_pairs(draft.options, std::vector<ConfigPair>(owned.begin(), owned.end()), is_local);
  };
  share_change(cx, args, edit,
               [owned, &server = cx.server, before = cx.server.options.current()](Reply& reply) {
                 warn_without_effect(before, server.options.current(),
                                     std::vector<ConfigPair>(owned.begin(), owned.end()));
                 reply.ok();
               });
}

}  // namespace

// Changing `dir` moves the AOF, so it needs all shard locks. During loading it is refused anyway.
bool needs_shards_to_set(const Server& server, std::span<const ConfigPair> pairs) {
  const auto needs_shards = [&](const Option& option) {
    return concerns_shards(option) || (option.name == "dir" && server.lifecycle.has_data());
  };
  return !are_pairs_shared(server, pairs) && names_option_that(pairs, needs_shards);
}

void set_options(Context& cx, Args args, std::span<const ConfigPair> pairs) {
  if (are_pairs_shared(cx.server, pairs)) return set_and_share(cx, args, pairs);
  Options before;
  std::set<SettingName> names;
  const auto edit = [&](Options& options) -> Status {
    before = options;
    Result<std::set<SettingName>> set = set_pairs(options, pairs, cx.session->info().local);
    RETURN_IF_ERROR(set);
    names = std::move(*set);
    return Ok{};
  };
  const Status set =
      change_options(cx.server, {.has_shards = names_option_that(pairs, concerns_shards)}, edit);
  if (!set.ok()) return cx.reply.error(set.error());
  warn_without_effect(before, cx.server.options.current(), pairs);
  if (cx.server.options.current().requirepass != before.requirepass) names.insert(kDefaultUserName);
  keep_in_force(cx, names);
  cx.reply.ok();
}

}  // namespace cobnut
