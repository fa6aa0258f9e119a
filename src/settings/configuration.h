// What the files, standard input and the flags say of each setting.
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
  // `users` are those that configured_users() has made of the line.
  static Configuration of(const CommandLine& line, const acl::UserList& users);

  SettingValues values;                       // what a start without kept settings has
  std::map<SettingName, std::string> places;  // as in ConfigLoader, and also for users
  SettingValues of_files;                     // the same as `values`, without flags and stdin
  std::vector<std::string> renames;           // the lines of rename-command
  std::vector<std::string> notes;             // warnings
  // An entry is what the lines of one setting say. Other lines and new defaults do not change it.
  SettingValues entries = {};

  SettingValue entry(const SettingName& name) const { return value_in(entries, name); }
  // Whether this is the user `default`, and the files give it no more than requirepass.
  bool sets_only_password(const SettingName& name) const;
  // Returns these rules of `default` with that password. REQUIRES: sets_only_password()
  SettingValue with_own_password(const SettingValue& rules) const;
  bool is_of_flag(const SettingName& name) const;  // Standard input counts as a flag.
  // Returns the settings whose entries differ in `newer`, with their values there.
  SettingValues edits_in(const Configuration& newer) const;
};

SettingValues values_of(const Options& options, const acl::UserList& users);
// Returns nullptr if there is no value. No error shows a password.
Result<acl::UserPointer> user_of(const std::string& name, const SettingValue& value,
                                 const acl::RuleContext& context);
// Returns what becomes of a setting that is `current`, if its value in the files changes. A user
// keeps what commands have changed beside the edit, and stays deleted.
SettingValue value_after_edit(const SettingName& name, const SettingValue& before,
                              const SettingValue& edited, const SettingValue& current);

std::string as_one_line(Bytes problems);  // It joins the lines of an error for a reply.

// ConfigFiles remembers the configuration that the server has taken in. An edit of a file counts
// only when it is adopted. Any thread.
class ConfigFiles {
 public:
  ConfigFiles(const CommandLine& line, Configuration first)
      : launch_(line.launch), source_(line.source), adopted_(std::move(first)) {}

  Configuration adopted() const;
  uint64_t generation() const;  // It rises with each adoption.

  Result<Configuration> read() const;  // The error has a line for each problem.
  // Takes these settings from `newer`. The places of all others follow it too.
  void adopt(const Configuration& newer, const SettingValues& edits);
  // The server has written or read its files. It adopts each entry that is in force anyway.
  void adopt_equal(const SettingValues& in_force);
  // Returns the edits of the files alone. There are none if a file cannot be read.
  SettingValues pending_edits() const;

 private:
  const Launch launch_;
  const ConfigSource source_;
  mutable Mutex mutex_;
  Configuration adopted_ GUARDED_BY(mutex_);
  uint64_t generation_ GUARDED_BY(mutex_) = 0;
};

}  // namespace cobnut
