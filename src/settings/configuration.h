// Holds the value that the config files, standard input and the flags give to each setting.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "acl/user_list.h"
#include "base/mutex.h"
#include "config/flags.h"
#include "config/settings.h"

namespace cobnut {

inline const SettingName kRequirepass{SettingKind::kOption, "requirepass"};
inline const SettingName kDefaultUserName{SettingKind::kUser, std::string(acl::kDefaultUser)};

struct Configuration {
  // `users` is the result of configured_users() for this command line.
  static Configuration of(const CommandLine& line, const acl::UserList& users);

  SettingValues values;  // each setting's value from files, stdin, flags or defaults
  std::map<SettingName, std::string> places;  // each setting's source, like "cobnut.toml:12"
  SettingValues of_files;                     // the same as `values`, without flags and stdin
  std::vector<std::string> renames;           // the lines of rename-command
  std::vector<std::string> notes;             // warnings
  // Each setting as it is written in the config, without defaults or the effects of other settings.
  // For example, acl-pubsub-default changes a user's rules in `values`, but not here.
  SettingValues entries = {};

  SettingValue entry(const SettingName& name) const { return value_in(entries, name); }
  // Whether `name` is the user `default`, and only requirepass configures it.
  bool sets_only_password(const SettingName& name) const;
  // Returns the ACL `rules` of the user `default`, with their passwords replaced by the configured
  // requirepass. REQUIRES: sets_only_password()
  SettingValue with_own_password(const SettingValue& rules) const;
  // Whether a command-line flag or standard input sets this setting.
  bool is_of_flag(const SettingName& name) const;
  // Whether the setting is an option without a line, whose value follows others while it runs.
  bool implies(const SettingName& name) const;
  // Returns the settings whose lines or values differ in `newer`, with their values in `newer`.
  SettingValues edits_in(const Configuration& newer) const;
};

SettingValues values_of(const Options& options, const acl::UserList& users);
// Parses the ACL rules in `value`. Returns nullptr for a deleted user. No error shows a password.
Result<acl::UserPointer> user_of(const std::string& name, const SettingValue& value,
                                 const acl::RuleContext& context);
// Returns the value of a setting after a config file edit from `before` to `edited`. That is
// usually `edited`. For an ACL user, the edit is merged into `current`, so the effects of
// ACL SETUSER and ACL DELUSER survive.
SettingValue value_after_edit(const SettingName& name, const SettingValue& before,
                              const SettingValue& edited, const SettingValue& current);

std::string as_one_line(Bytes problems);  // Joins the lines of an error for a reply.

// Holds the contents of the config files as the server last accepted ("adopted") them. An edit on
// disk has no effect until it is adopted, for example by CONFIG RELOAD. Thread-safe.
class ConfigFiles {
 public:
  ConfigFiles(const CommandLine& line, Configuration first)
      : launch_(line.launch), source_(line.source), adopted_(std::move(first)) {}

  Configuration adopted() const;
  uint64_t generation() const;  // Counts the calls of adopt().

  Result<Configuration> read() const;  // The error has a line for each problem.
  // Accepts the settings named in `edits` from `newer`. Also refreshes the others' line numbers.
  void adopt(const Configuration& newer, const SettingValues& edits);
  // Accepts each config file edit that matches the running value in `in_force`, as after a CONFIG
  // REWRITE. Call it whenever the server has written or read a config file.
  void adopt_equal(const SettingValues& in_force);
  // Returns the config file edits that the server has not accepted yet, ignoring flags and standard
  // input. The result is empty if a file cannot be read.
  SettingValues pending_edits() const;

 private:
  const Launch launch_;
  const ConfigSource source_;
  mutable Mutex mutex_;
  Configuration adopted_ GUARDED_BY(mutex_);
  uint64_t generation_ GUARDED_BY(mutex_) = 0;
};

}  // namespace cobnut
