// The ledger holds the kept settings of this server, and their file. It knows which of them the
// configuration outranks, and which are not in force yet. README.md has the rules.
//
// Owner: the thread of SettingsKeeper. Any thread may call kept(), version() and unapplied().
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "config/kept_settings.h"
#include "settings/apply.h"
#include "settings/configuration.h"

namespace cobnut {

// What a start has found.
struct LedgerStart {
  // Reads the kept settings, and lays them over the options and the users. It appends its warnings
  // to `notes`. REQUIRES: the options have their absolute `dir`.
  static Result<LedgerStart> load(const Configuration& configuration, Options& options,
                                  acl::UserList& users, std::vector<std::string>& notes);

  std::string path;
  bool keeps = false;
  bool discards_file = false;  // load-kept-settings no
  KeptSettings kept;
  SettingErrors unapplied;
};

// Whether a start could read the file of kept settings, and write it.
Status check_kept_settings(const Options& options);

// The client that has asked for a change.
struct SettingsAsker {
  uint64_t id = 0;
  bool is_local = true;
};

class Ledger {
 public:
  Ledger(Server& server, ConfigFiles& files, LedgerStart start);
  Status open();  // Call it once the server listens, so that a second server changes no file.

  KeptSettings kept() const;
  SettingsVersion version() const;
  SettingErrors unapplied() const;
  bool is_saved() const { return !is_unsaved_; }
  std::string directory() const;                  // the `dir` of the start
  bool is_shared(const SettingName& name) const;  // It is false outside of a group.
  SettingsDraft draft_now() const;
  acl::RuleContext rule_context(const Options& options) const;

  // -- Changes that begin at this server
  void look_at_files();  // Call it before a command's change, which outranks earlier edits.
  // These return the next state, and change nothing yet.
  KeptSettings with_changes(const SettingValues& changes, const SettingsAsker& asker) const;
  KeptSettings without(KeptSettings next, const SettingName& name) const;
  // Other members hold on to an old deletion. So it gets a new stamp before it is forgotten.
  KeptSettings with_renewed_deletion(const SettingName& name) const;
  // Saves that state, and puts the changes into force. After an error neither has happened.
  Status commit(KeptSettings next, const SettingValues& changes, uint64_t asking_id);

  // -- Changes that come from another member
  // Says whether this member could apply the entries of `proposed`.
  Status check(const KeptSettings& proposed) const;
  // Replaces the shared settings. They come into force even if they cannot be saved.
  Status receive(const KeptSettings& shared);

  // -- Upkeep
  // Lets edited entries of the files outrank their kept settings.
  void follow_files();
  // Returns the values that the kept users and options would have with these files.
  SettingValues values_under(const Configuration& newer) const;
  // Returns the files' values of the shared settings that they outrank.
  SettingValues edited_shared() const;
  void retry();  // Tries again what could not be saved or applied.

 private:
  KeptSettings with_next_version(KeptSettings next) const;
  bool overrides_edit(const SettingName& name) const;
  void adopt_overridden(SettingValues changes);
  void warn_of_flag(const SettingName& name, const SettingValue& value) const;
  bool permits(const SettingName& name, const KeptSetting& entry, const Options& in_force) const;
  void apply_pending();
  void publish(KeptSettings kept);
  void replace(KeptSettings next);
  Status save();
  void set_unapplied(SettingErrors errors);

  Server& server_;
  ConfigFiles& files_;
  const std::string path_;
  const bool keeps_, discards_file_, is_in_group_, only_votes_;
  Configuration configuration_;           // files_.adopted(), as follow_files() has last seen it
  std::optional<Configuration> on_disk_;  // what look_at_files() has read in this job
  uint64_t generation_ = 0;
  bool is_unsaved_ = false;

  mutable Mutex mutex_;
  KeptSettings kept_ GUARDED_BY(mutex_);
  SettingErrors unapplied_ GUARDED_BY(mutex_);
};

}  // namespace cobnut
