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

// The facts about this server that the next state depends on.
struct LedgerContext {
  bool is_in_group = false;
  bool only_votes = false;               // this member of a failover group votes, but holds no keys
  Configuration adopted;                 // the config files, as the server last accepted them
  std::optional<Configuration> on_disk;  // the config files now, if they were just reread

  bool is_shared(const SettingName& name) const;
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
// Lets edits of the config files (`configuration`) override the values saved in `kept`.
KeptSettings after_edits(KeptSettings kept, const Configuration& configuration, bool is_in_group);
// Returns the saved value in `entry`, or the new value if a config file edit has overridden it.
SettingValue value_after_edits(const Configuration& configuration, const SettingName& name,
                               const KeptSetting& entry);
// Returns a warning if a command-line flag overrides this value from settings.kept at each start.
std::optional<std::string> flag_warning(const Configuration& configuration, const SettingName& name,
                                        const SettingValue& value);
// Plans which values from settings.kept (`kept`) to apply at startup. Warnings go to `notes`.
LedgerStep step_for_start(KeptSettings kept, const Configuration& configuration,
                          const Options& options, std::vector<std::string>& notes);

}  // namespace cobnut
