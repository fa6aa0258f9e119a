// The settings that commands have changed under keep-settings, and their text. That is the content
// of their file, and what the members of a group send each other. Pure.
//
//   cobnut-settings 1 EPOCH SERIAL ID
//   KIND NAME STAMP FLAGS BASIS [VALUE]     one line for each setting, in the quotes of redis.conf
//   checksum SHA1                           of all that stands before this line
//
// BASIS is one quoted word: "[edited ]DIGEST[ RULES]". DIGEST may be `unknown`.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <string>

#include "config/settings.h"

namespace cobnut {

constexpr size_t kKeptSettingsBytesMax = 64 << 20;  // as for an aclfile

struct SettingsVersion {
  uint64_t epoch = 0;   // Each master of a group begins a new one. It is 0 outside of groups.
  uint64_t serial = 0;  // It counts the changes within the epoch.
  uint64_t id = 0;      // A random number tells two masters apart that have chosen one epoch.

  std::string text() const;
  static std::optional<SettingsVersion> of(Bytes text);
  auto operator<=>(const SettingsVersion&) const = default;
};

// What this server's files said of a setting when it was kept. A later edit is detected against it.
struct SettingBasis {
  std::optional<std::string> digest;  // from digest_of_value(), or nullopt if it is unknown
  SettingValue rules;                 // A user's rules show which of them a later edit changes.
  bool is_outranked = false;          // The files have been edited since, and take precedence.

  bool operator==(const SettingBasis&) const = default;
};

struct KeptSetting {
  SettingValue value;
  uint64_t stamp = 0;  // It is higher for a later change.
  // Whether it was changed on the server's own machine, which enable-protected-configs asks.
  bool is_by_local_client = false;

  // -- The other fields belong to one server, and do not travel.
  bool is_forbidden = false;  // It changes a protected field, which this server does not allow.
  SettingBasis basis;

  bool is_outranked() const { return basis.is_outranked; }
  bool is_same_change(const KeptSetting& other) const {
    return stamp == other.stamp && value == other.value;
  }
  bool operator==(const KeptSetting&) const = default;
};

struct KeptSettings {
  SettingsVersion version;
  std::map<SettingName, KeptSetting> entries;

  bool has_users() const;
  KeptSettings shared_part() const;  // what the other members get
  std::string text() const;
  static Result<KeptSettings> of(Bytes text);  // No error shows a value.
  bool operator==(const KeptSettings&) const = default;
};

std::string digest_of_value(const SettingValue& value);

}  // namespace cobnut
