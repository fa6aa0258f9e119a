// The Ledger manages the file settings.kept, which saves the settings that commands like CONFIG SET
// have changed. It tracks which saved values a later config file edit overrides, and which are not
// applied yet. ledger_state.h computes each new state. README.md has the rules.
//
// Owner: the thread of SettingsKeeper. Any thread may call kept(), version(), unapplied() and
// directory().
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "settings/ledger_state.h"

namespace cobnut {

// The settings that the server has loaded from the file settings.kept at startup.
struct LedgerStart {
  // Reads settings.kept, and applies its values to `options` and `users`. It appends its warnings
  // to `notes`. REQUIRES: `options.dir` is absolute.
  static Result<LedgerStart> load(const Configuration& configuration, Options& options,
                                  acl::UserList& users, std::vector<std::string>& notes);

  std::string path;
  bool keeps = false;
  bool discards_file = false;  // started with --load-kept-settings no, so move settings.kept aside
  bool is_restored = false;    // The settings come from a backup, and are not saved yet.
  LedgerState state;
};

// Checks that a server with these options could read and write settings.kept at startup.
Status check_kept_settings(const Options& options);

// The client that has asked for a change.
struct SettingsAsker {
  uint64_t id = 0;
  bool is_local = true;
};

class Ledger {
 public:
  Ledger(Server& server, ConfigFiles& files, LedgerStart start);
  // Finishes startup: notes whether settings.kept needs a rewrite, or moves it aside if it is to be
  // ignored. Call it after binding the port, so that a second server cannot touch the file.
  Status open();
  bool keeps() const { return keeps_; }
  void begin_keeping();  // for a server that has started without keep-settings

  KeptSettings kept() const;
  SettingsVersion version() const;
  SettingErrors unapplied() const;
  bool is_saved() const { return !is_unsaved_; }
  const std::string& directory() const { return first_directory_; }  // `dir` at the start
  bool is_shared(const SettingName& name) const { return context_.is_shared(name); }
  KeptSettings shared_part(const KeptSettings& of) const { return context_.shared_part(of); }
  SettingsDraft draft_now() const;

  // -- Changes that begin at this server
  void look_at_files();  // Rereads the config files. Call it before a command changes a setting.
  // The next three functions return a changed copy of the settings in settings.kept. They do not
  // save or apply it. Pass the copy to commit() for that.
  KeptSettings with_changes(const SettingValues& changes, const SettingsAsker& asker) const;
  KeptSettings without(KeptSettings next, const SettingName& name) const;
  // Makes the tombstone of a deleted user or map the newest entry, if it is old enough to be
  // pruned. Commit the result before a command removes that tombstone. The other members then see a
  // deliberate removal, and drop their copy. If they took it for pruning, they might keep theirs.
  KeptSettings with_renewed_deletion(const SettingName& name) const;
  // Saves `next` in settings.kept, and applies `changes` to the server. An error changes nothing.
  Status commit(KeptSettings next, const SettingValues& changes, uint64_t asking_id);
  // Saves the values of these settings, which commands have already put into force.
  void record(const std::set<SettingName>& names);

  // -- Changes that come from another member of the failover group
  // Checks that this server could apply the settings that the master proposes.
  Status check(const KeptSettings& proposed) const;
  // Replaces the group-wide settings with `shared`, and applies them even if saving them fails.
  Status receive(const KeptSettings& shared);

  // -- Upkeep
  // Updates settings.kept after a reload, since edits of the config files override saved values. It
  // also follows the options that say where the file is, and how the members of a group log in.
  void follow_files();
  // Returns the users and options in settings.kept, after applying the config edits in `newer`.
  SettingValues values_under(const Configuration& newer) const;
  // Returns the group-wide settings that were edited in the config files, for the master to send.
  SettingValues edited_shared() const;
  void save_if_needed();
  void retry();  // Retries a failed save, and the settings that could not be applied.

 private:
  // Says what commit_step() does if settings.kept cannot be written.
  enum class SaveRule : uint8_t {
    // The step fails and changes nothing. Shared changes and CONFIG FORGET use this rule. It is the
    // only rule under which commit_step() itself applies LedgerStep::changes to the server.
    kAllOrNothing,
    // The state changes anyway, and retry() saves it later. This is for changes that are in force
    // or decided already, since a full disk must not keep a revoked password valid.
    kBestEffort,
  };

  LedgerState state() const;
  Status commit_step(LedgerStep step, SaveRule rule, uint64_t asking_id = 0);
  Status save_and_apply(const LedgerStep& step, uint64_t asking_id);
  Status save();
  void adopt_overridden(SettingValues changes);
  void publish(LedgerState next);
  void apply_pending();
  bool follow_options();

  Server& server_;
  ConfigFiles& files_;
  const std::string first_directory_;
  std::string path_;
  bool keeps_;
  const bool discards_file_, is_restored_;
  LedgerContext context_;
  uint64_t generation_ = 0;  // detects changes of files_; see ConfigFiles::generation()
  bool is_unsaved_ = false;  // settings.kept on disk may differ from state_.kept.

  mutable Mutex mutex_;
  LedgerState state_ GUARDED_BY(mutex_);
};

}  // namespace cobnut
