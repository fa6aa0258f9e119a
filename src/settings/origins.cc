#include "settings/origins.h"

#include <set>

#include "base/quoting.h"
#include "base/text.h"
#include "config/implied.h"
#include "config/map_fields.h"
#include "config/map_lines.h"
#include "config/option_checks.h"
#include "config/redis_conf.h"
#include "config/user_lines.h"
#include "settings/keeper.h"

namespace cobnut {
namespace {

constexpr char kHiddenValue[] = "(hidden)";

std::string rules_without_secrets(Bytes rules) {
  std::vector<std::string> words = split_words(rules);
  for (std::string& word : words) {
    if (word.starts_with('#')) word = "#" + std::string(kHiddenValue);
  }
  return join(words, " ");
}

std::string fields_without_secrets(Bytes fields) {
  std::vector<std::string> words = split_quoted(fields).value_or(std::vector<std::string>());
  for (size_t i = 1; i < words.size(); i += 2) {
    const MapField* const field = find_map_field(words[i - 1]);
    const bool is_secret = field == nullptr || field->secret || may_hold_password(words[i]);
    words[i] = is_secret ? kHiddenValue : conf_word(words[i]);
  }
  return join(words, " ");
}

std::string value_without_secrets(const SettingName& name, const SettingValue& value) {
  if (!value) return "(none)";
  if (name.kind == SettingKind::kUser) return rules_without_secrets(*value);
  if (name.kind == SettingKind::kMap) return fields_without_secrets(*value);
  return !value->empty() && must_hide_value(*name.option(), *value) ? kHiddenValue : *value;
}

std::string origin_in_configuration(const Configuration& configuration, const SettingName& name) {
  const auto place = configuration.places.find(name);
  if (place == configuration.places.end()) return "default";
  return place->second.empty() ? "flag" : place->second;
}

bool is_implied(const Options& options, const SettingName& name) {
  const Option* const option = name.option();
  return option != nullptr && may_be_implied(*option) && !options.is_written(option->name);
}

bool may_see_setting(Users& users, const acl::User& viewer, SettingKind kind) {
  constexpr Bytes kCommands[] = {"config|get", "acl|list", "map.get"};  // by SettingKind
  return users.may_run(viewer, {kCommands[static_cast<size_t>(kind)]});
}

// Returns the config file edits that the server does not use yet, or none if a file is unreadable.
SettingValues unapplied_edits(const ConfigFiles& files, const SettingValues& in_force) {
  Result<Configuration> newer = files.read();
  SettingValues edits = newer.ok() ? files.adopted().edits_in(*newer) : SettingValues();
  std::erase_if(edits,
                [&](const auto& edit) { return edit.second == value_in(in_force, edit.first); });
  return edits;
}

std::string line_of_kept(const SettingName& name, const SettingValue& value) {
  if (!value) return "# deleted: " + name.shown();
  if (name.kind == SettingKind::kUser) return user_conf_line(name.name, *value);
  if (name.kind == SettingKind::kMap)
    return std::string(kMapDirective) + " " + in_quotes(name.name) + " " + *value;
  Options alone;
  if (!set_value(alone, name, value).ok()) return "# unknown: " + name.shown();
  return redis_conf_line(alone, *name.option());
}

}  // namespace

std::vector<SettingOrigin> origins_of_settings(Server& server, const acl::User& viewer) {
  SettingsKeeper& keeper = *server.settings.keeper;
  const Configuration configuration = keeper.files().adopted();
  const KeptSettings kept = keeper.ledger().kept();
  SettingErrors problems = keeper.ledger().unapplied();
  SettingValues in_force = values_of(server.options.current(), server.users.all());
  const SettingName dir{SettingKind::kOption, "dir"};
  // Startup has made `dir` absolute. Show it as configured, so that it does not look changed.
  if (in_force[dir] == keeper.ledger().directory())
    in_force[dir] = value_in(configuration.values, dir);

  const acl::UserList first_users = {
      {std::string(acl::kDefaultUser), std::make_shared<const acl::User>(acl::User::initial(""))}};
  SettingValues shown = changes_between(values_of(Options(), first_users), in_force);
  shown.merge(changes_between(configuration.values, in_force));
  for (const auto& [name, entry] : kept.entries) {
    const bool is_visible = entry.value || configuration.entry(name);
    if (is_visible && (name.kind != SettingKind::kOption || name.option() != nullptr))
      shown.emplace(name, value_in(in_force, name));
  }

  const SettingValues edits = unapplied_edits(keeper.files(), in_force);
  for (const auto& [name, value] : edits) shown.emplace(name, value_in(in_force, name));

  std::vector<SettingOrigin> origins;
  for (auto& [name, value] : shown) {
    if (!may_see_setting(server.users, viewer, name.kind)) continue;
    const auto entry = kept.entries.find(name);
    std::string origin = "runtime";
    if (entry != kept.entries.end() && !entry->second.is_outranked() &&
        (entry->second.value == value || !problems[name].empty())) {
      origin = is_shared_under(server.options.current(), name) ? "shared" : "kept";
      value = entry->second.value;
    } else if (is_implied(server.options.current(), name)) {
      origin = "implied";
    } else if (value == value_in(configuration.values, name)) {
      origin = origin_in_configuration(configuration, name);
    }
    std::string problem = edits.contains(name) ? "an edit of the file is not applied yet" : "";
    if (origin == "kept" && server.settings.saving.load() != SettingsState::Saving::kDone)
      problem = "it is not saved yet";
    if (!problems[name].empty()) problem = "it is not in force: " + problems[name];
    origins.push_back({name, value_without_secrets(name, value), origin, problem});
  }
  return origins;
}

std::string kept_settings_as_file(const Server& server) {
  const KeptSettings kept = server.settings.keeper->ledger().kept();
  std::string text;
  for (const auto& [name, entry] : kept.entries) {
    if (!entry.is_outranked()) text += line_of_kept(name, entry.value) + "\n";
  }
  return text;
}

}  // namespace cobnut
