// The state of the settings saved in settings.kept, and pure functions that compute the next state.
// They do no I/O and change no server. Ledger commits their results. README.md has the rules.
#pragma once

#include <optional>
#include <set>

#include "config/kept_settings.h"
#include "settings/apply.h"
#include "settings/configuration.h"

namespace cobnut {

struct LedgerState {
  KeptSettings kept;
  std::set<SettingName> untried;  // settings received from another member, and not applied yet
  SettingErrors failed;           // settings that could not be applied, and are retried
};

// Members without a secret log in to each other as a user. Returns the settings that make up that
// login. They are not shared, since a member that missed their change could not fetch it.
std::set<SettingName> login_settings(const Options& options);
// Whether a server that keeps its settings, and has these options, shares this one with a group.
bool is_shared_under(const Options& options, const SettingName& name);

// The facts about this server that the next state depends on.
struct LedgerContext {
  bool is_in_group = false;
  bool only_votes = false;               // this member of a failover group votes, but holds no keys
  Configuration adopted;                 // the config files, as the server last accepted them
  std::optional<Configuration> on_disk;  // the config files now, if they were just reread

  std::set<SettingName> own_login = {};  // login_settings() of the options in force

  bool is_shared(const SettingName& name) const;
  KeptSettings shared_part(const KeptSettings& kept) const;  // without this member's own login
  // Whether a command that changes this setting wins over a config file edit not yet reloaded.
  bool overrides_edit(const SettingName& name) const;
};

// A planned change of settings.kept: its next state, and the new values for the running server.
struct LedgerStep {
  LedgerState next;
  SettingValues changes;
};

// Asserts the invariants of `next`, and of the transition to it.
void check_transition(const LedgerState& before, const LedgerState& next,
                      const LedgerContext& context);

// -- Changes that begin at this server. Each function raises the settings version if needed.
KeptSettings after_changes(const KeptSettings& before, const LedgerContext& context,
                           const SettingValues& changes, const Options& in_force,
                           bool is_local_client);
// Implements Ledger::with_renewed_deletion(). REQUIRES: `before` has an entry for `name`.
KeptSettings after_renewal(const KeptSettings& before, const LedgerContext& context,
                           const SettingName& name);
// Returns `next` without the setting `name`. The new version is computed relative to `before`.
KeptSettings after_removal(const KeptSettings& before, const LedgerContext& context,
                           KeptSettings next, const SettingName& name);
// Plans a command's change: `kept` is the new content of settings.kept, and `changes` get applied.
LedgerStep step_for_command(LedgerState state, KeptSettings kept, SettingValues changes);

// -- Changes that come from another member of the failover group
// Returns the values in `proposed` that concern this server. Fails if enable-protected-configs
// forbids one of them.
Result<SettingValues> permitted_values(const KeptSettings& proposed, const LedgerContext& context,
                                       const Options& in_force);
// Replaces the group-wide settings with `shared`. step_for_pending() applies the changes later.
LedgerStep step_for_received(const LedgerState& before, const LedgerContext& context,
                             const KeptSettings& shared, const Options& in_force);
// Returns as `changes` the saved settings that the server does not use yet, because they are new or
// have failed. The caller applies them, and adds the errors to `next.failed`.
LedgerStep step_for_pending(const LedgerState& before, const LedgerContext& context,
                            const Options& in_force);

// -- The configuration
// Lets edits of the files, the flags or standard input override the values saved in `kept`.
KeptSettings after_edits(KeptSettings kept, const Configuration& configuration,
                         const LedgerContext& context);
// Returns the saved value in `entry`, or the new value if a config file edit has overridden it.
SettingValue value_after_edits(const Configuration& configuration, const SettingName& name,
                               const KeptSetting& entry);
// Plans which values from settings.kept (`kept`) to apply at startup.
LedgerStep step_for_start(KeptSettings kept, const Configuration& configuration,
                          const Options& options);
// Adds to `own` what it lacks of the settings that a backup holds. If `own` has entries, it is the
// present state, and gets only the users.
KeptSettings after_restore(KeptSettings own, const KeptSettings& of_backup,
                           const Configuration& configuration, const Options& options);

}  // namespace cobnut
