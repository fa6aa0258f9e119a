// A setting is one option, user or map. Reloads and kept settings treat the three alike, so each
// has a name and a value as text. Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "config/option_table.h"

namespace cobnut {

enum class SettingKind : uint8_t { kOption, kUser, kMap };

Bytes name_of(SettingKind kind);                      // "option", "user" or "map"
std::optional<SettingKind> setting_kind(Bytes name);  // in any case

struct SettingName {
  SettingKind kind;
  std::string name;

  std::string shown() const;  // "maxmemory", "user alice", "map page:*"; printable
  // Returns nullptr for a user, a map, and an option that this version does not know.
  const Option* option() const;
  // What keep-settings does with a change. Users and maps are shared.
  Runtime runtime() const;
  auto operator<=>(const SettingName&) const = default;
};
inline SettingName name_of(const Option& option) {
  return {SettingKind::kOption, std::string(option.name)};
}

// An option's value is its text in a file, a user's is its rules, and a map's is its fields as a
// line of redis.conf has them. A user or a map that does not exist has none.
using SettingValue = std::optional<std::string>;
using SettingValues = std::map<SettingName, SettingValue>;

SettingValue value_in(const SettingValues& values, const SettingName& name);
// Returns what turns `before` into `after`.
SettingValues changes_between(const SettingValues& before, const SettingValues& after);

SettingValues values_of(const Options& options);  // all options and maps
// Changes an option, with those that it implies, or a map. It checks only the value itself, and no
// error shows that. An option that may be implied is no longer written if it gets no value.
Status set_value(Options& options, const SettingName& name, const SettingValue& value);

}  // namespace cobnut
