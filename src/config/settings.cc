#include "config/settings.h"

#include <algorithm>
#include <vector>

#include "base/quoting.h"
#include "base/text.h"
#include "config/implied.h"
#include "config/map_fields.h"
#include "config/redis_conf.h"

namespace cobnut {
namespace {

constexpr Bytes kSettingKinds[] = {"option", "user", "map"};

Result<MapDefinition> map_of_value(const std::string& name, Bytes value) {
  RETURN_IF_ERROR(check_map_name(name));
  const std::optional<std::vector<std::string>> words = split_quoted(value);
  if (!words || words->size() % 2 != 0) return Error{"its fields cannot be read"};
  MapDefinition map{.name = name};
  for (size_t i = 0; i < words->size(); i += 2)
    RETURN_IF_ERROR(set_map_field(map, (*words)[i], (*words)[i + 1]));
  return map;
}

Status set_map_value(Options& options, const std::string& name, const SettingValue& value) {
  const auto known = std::ranges::find(options.maps, name, &MapDefinition::name);
  if (!value) {
    if (known != options.maps.end()) options.maps.erase(known);
    return Ok{};
  }
  Result<MapDefinition> map = map_of_value(name, *value);
  RETURN_IF_ERROR(map);
  (known != options.maps.end() ? *known : options.maps.emplace_back()) = std::move(*map);
  return Ok{};
}

}  // namespace

Bytes name_of(SettingKind kind) { return kSettingKinds[static_cast<size_t>(kind)]; }

std::optional<SettingKind> setting_kind(Bytes name) {
  for (const SettingKind kind : {SettingKind::kOption, SettingKind::kUser, SettingKind::kMap}) {
    if (equal_ignore_case(name, name_of(kind))) return kind;
  }
  return std::nullopt;
}

std::string SettingName::shown() const {
  return (kind == SettingKind::kOption ? "" : std::string(name_of(kind)) + " ") + printable(name);
}

const Option* SettingName::option() const {
  return kind == SettingKind::kOption ? find_option(name) : nullptr;
}

// A later version may share an option that this one does not know.
Runtime SettingName::runtime() const {
  const Option* const row = option();
  return row != nullptr ? row->runtime : Runtime::kShared;
}

SettingValue value_in(const SettingValues& values, const SettingName& name) {
  const auto found = values.find(name);
  return found != values.end() ? found->second : std::nullopt;
}

SettingValues changes_between(const SettingValues& before, const SettingValues& after) {
  SettingValues changes;
  for (const SettingValues* side : {&before, &after}) {
    for (const auto& [name, value] : *side) {
      if (value_in(before, name) != value_in(after, name)) changes[name] = value_in(after, name);
    }
  }
  return changes;
}

SettingValues values_of(const Options& options) {
  SettingValues values;
  for (const Option& option : option_table())
    values[name_of(option)] = option_file_text(options, option);
  for (const MapDefinition& map : options.maps)
    values[{SettingKind::kMap, map.name}] = join(map_args(map), " ", conf_word);
  return values;
}

Status set_value(Options& options, const SettingName& name, const SettingValue& value) {
  if (name.kind == SettingKind::kMap) return set_map_value(options, name.name, value);
  const Option* const option = name.option();
  if (option == nullptr || (!value && !may_be_implied(*option)))
    return Error{"this version has no such option"};
  const Options before = options;
  if (!value) {
    options.written.erase(option->name);
  } else if (const auto wrong = set_option_text(options, *option, *value)) {
    return Error{wrong->friendly};
  }
  follow_implied(before, options);
  return Ok{};
}

}  // namespace cobnut
