#include "settings/ledger_state.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "config/map_fields.h"
#include "peer/login.h"

namespace cobnut {
namespace {

// Deleting a user or map leaves a tombstone in settings.kept, in case a replica's config files
// define it. This limit keeps short-lived users from filling settings.kept.
constexpr size_t kKeptDeletionsMax = 1000;

constexpr char kNeedsProtectedConfigs[] =
    "it changes a protected field, and enable-protected-configs does not allow that here";

SettingBasis basis_in(const Configuration& configuration, const SettingName& name) {
  return {digest_of_value(configuration.entry(name)),
          name.kind == SettingKind::kUser ? value_in(configuration.values, name) : std::nullopt};
}

// A saved value also records what the config files said about its setting, so that a later edit can
// be detected. This returns the files to record. Normally those are the files as last loaded. If
// the new value overrides an edit that was not reloaded yet, they are the files now on disk.
const Configuration& files_for_change(const LedgerContext& context, const SettingName& name) {
  return context.overrides_edit(name) ? *context.on_disk : context.adopted;
}

// Whether this setting was edited in the config files since `entry` was saved. Undoing an edit
// normally brings the saved value back. That does not hold for a map definition, because
// enable-protected-configs may forbid the change back to the saved one.
bool is_edited_in(const Configuration& configuration, const SettingName& name,
                  const KeptSetting& entry) {
  if (entry.is_outranked() && name.kind == SettingKind::kMap) return true;
  // Version 0.7.0 saved no basis for a flag, so nothing shows that the flag is still the same.
  if (entry.basis == SettingBasis()) return configuration.is_of_flag(name);
  return entry.basis.digest != digest_of_value(configuration.entry(name));
}

// A vote-only member of a failover group ignores maps (settings for a key prefix). It holds no
// keys, and may lack the files or databases that a map refers to.
bool is_for_member(const SettingName& name, bool only_votes) {
  return !only_votes || name.kind != SettingKind::kMap;
}

// Whether redefining the map `name` as `after` changes a field that enable-protected-configs
// protects. `before` has the current definition.
bool changes_protected_field(const SettingName& name, const Options& before,
                             const SettingValue& after) {
  Options changed;
  if (name.kind != SettingKind::kMap || !after || !set_value(changed, name, after).ok())
    return false;
  const MapDefinition none, *const known = find_map(before, name.name);
  return std::ranges::any_of(map_fields(), [&](const MapField& field) {
    return field.guarded && field.text(changed.maps[0]) != field.text(known ? *known : none);
  });
}

void forget_old_deletions(KeptSettings& kept, const Configuration& configuration) {
  std::map<uint64_t, SettingName> by_stamp;
  for (const auto& [name, entry] : kept.entries) {
    if (!entry.value && !configuration.entry(name)) by_stamp.emplace(entry.stamp, name);
  }
  for (; by_stamp.size() > kKeptDeletionsMax; by_stamp.erase(by_stamp.begin()))
    kept.entries.erase(by_stamp.begin()->second);
}

// Whether `entry` is the tombstone of a deleted user or map, and so old that the master may have
// pruned it. A stamp (sequence number) of 0 means that the master has already done so.
bool is_old_deletion(const KeptSetting& entry, const KeptSettings& kept) {
  const auto is_newer_deletion = [&](const auto& named) {
    return !named.second.value && named.second.stamp > entry.stamp;
  };
  return !entry.value && (entry.stamp == 0 ||
                          std::cmp_greater(std::ranges::count_if(kept.entries, is_newer_deletion),
                                           kKeptDeletionsMax / 2));
}

uint64_t highest_stamp(const KeptSettings& kept) {
  uint64_t stamp = 0;
  for (const auto& [name, entry] : kept.entries) stamp = std::max(stamp, entry.stamp);
  return stamp;
}

// Raises the version of `next` if it differs from `before`. In a failover group, only a difference
// in the group-wide settings counts.
KeptSettings with_next_version(const KeptSettings& before, KeptSettings next,
                               const LedgerContext& context) {
  if (context.is_in_group ? context.shared_part(next) != context.shared_part(before)
                          : next != before)
    next.version.serial++;
  return next;
}

// Whether enable-protected-configs lets this server apply `entry`, which another member has sent.
// A protected field of a map may also change to the value that this server's config files have.
bool permits_entry(const LedgerContext& context, const SettingName& name, const KeptSetting& entry,
                   const Options& in_force) {
  if (allows(in_force.enable_protected_configs, entry.is_by_local_client) ||
      !changes_protected_field(name, in_force, entry.value))
    return true;
  Options of_files;
  return set_value(of_files, name, context.adopted.entry(name)).ok() &&
         !changes_protected_field(name, of_files, entry.value);
}

// This change is never kept. After a crash, it would hide the AOF that the configuration asks for,
// which may be the only copy of the keys.
bool turns_aof_off(const SettingName& name, const SettingValue& value) {
  return name == SettingName{SettingKind::kOption, "appendonly"} && value == "no";
}

void mark_untried(LedgerState& state, const SettingName& name) {
  state.failed.erase(name);
  state.untried.insert(name);
}

}  // namespace

std::set<SettingName> login_settings(const Options& options) {
  if (!options.has_failover_group() || !options.cluster_secret_file.empty()) return {};
  const SettingName user{SettingKind::kUser, std::string(login_at_nodes(options).user())};
  // requirepass is the password of `default`, and also stands in for masterauth.
  if (user != kDefaultUserName && !options.masterauth.empty()) return {user};
  return {user, kDefaultUserName, kRequirepass};
}

bool is_shared_under(const Options& options, const SettingName& name) {
  return LedgerContext{.is_in_group = options.has_failover_group(),
                       .own_login = login_settings(options)}
      .is_shared(name);
}

bool LedgerContext::is_shared(const SettingName& name) const {
  return is_in_group && name.runtime() == Runtime::kShared && !own_login.contains(name);
}

KeptSettings LedgerContext::shared_part(const KeptSettings& kept) const {
  KeptSettings shared = kept.shared_part();
  for (const SettingName& name : own_login) shared.entries.erase(name);
  return shared;
}

// Returns true if a command that sets `name` overrides a config file edit that was not reloaded
// yet. Two kinds of edit are never overridden. One is the removal of a user, which the next reload
// must still apply. The other is a new requirepass, which does not conflict with ACL SETUSER
// default.
bool LedgerContext::overrides_edit(const SettingName& name) const {
  return on_disk && name.runtime() >= Runtime::kLocal &&
         on_disk->entry(name) != adopted.entry(name) &&
         (name.kind != SettingKind::kUser || on_disk->entry(name)) &&
         !on_disk->sets_only_password(name);
}

void check_transition(const LedgerState& before, const LedgerState& next,
                      const LedgerContext& context) {
  for (const SettingName& name : next.untried) ASSERT(!next.failed.contains(name));
  // An entry that a config file edit overrides (outranks) is dropped, unless it is group-wide.
  for (const auto& [name, entry] : next.kept.entries)
    DEBUG_ASSERT(!entry.is_outranked() ||
                 (context.is_in_group && name.runtime() == Runtime::kShared));
  DEBUG_ASSERT(next.kept.version >= before.kept.version);
  // Members compare only versions, so each change of a group-wide setting needs a new version.
  DEBUG_ASSERT(!context.is_in_group || next.kept.version != before.kept.version ||
               context.shared_part(next.kept) == context.shared_part(before.kept));
}

// ---- Changes that begin at this server

// Returns the content of settings.kept after `changes`. A value that the config files have too is
// not saved, unless it is group-wide, since other members may have other config files. One that the
// files only imply is saved, since it would otherwise follow the other options again.
KeptSettings after_changes(const KeptSettings& before, const LedgerContext& context,
                           const SettingValues& changes, const Options& in_force,
                           bool is_local_client) {
  KeptSettings next = before;
  uint64_t stamp = highest_stamp(before);
  for (const auto& [name, value] : changes) {
    if (name.runtime() < Runtime::kLocal) continue;
    const Configuration& files = files_for_change(context, name);
    const SettingBasis basis = basis_in(files, name);
    const bool is_of_files = !files.implies(name) && value == value_in(files.values, name);
    if (turns_aof_off(name, value) || (!context.is_shared(name) && is_of_files)) {
      next.entries.erase(name);
      continue;
    }
    const auto [at, is_new] = next.entries.try_emplace(name);
    KeptSetting& entry = at->second;
    if (!is_new && entry.value == value && entry.basis == basis) continue;
    const bool is_by_local_client = changes_protected_field(name, in_force, value)
                                        ? is_local_client
                                        : is_new || entry.is_by_local_client;
    entry = {value, ++stamp, is_by_local_client, false, basis};
  }
  forget_old_deletions(next, context.adopted);
  return with_next_version(before, std::move(next), context);
}

KeptSettings after_renewal(const KeptSettings& before, const LedgerContext& context,
                           const SettingName& name) {
  KeptSettings next = before;
  KeptSetting& entry = next.entries.at(name);
  if (is_old_deletion(entry, next)) entry.stamp = highest_stamp(next) + 1;
  return with_next_version(before, std::move(next), context);
}

KeptSettings after_removal(const KeptSettings& before, const LedgerContext& context,
                           KeptSettings next, const SettingName& name) {
  next.entries.erase(name);
  return with_next_version(before, std::move(next), context);
}

LedgerStep step_for_command(LedgerState state, KeptSettings kept, SettingValues changes) {
  state.kept = std::move(kept);
  for (const auto& [name, value] : changes) {
    state.untried.erase(name);
    state.failed.erase(name);
  }
  return {std::move(state), std::move(changes)};
}

// ---- Changes that come from another member of the failover group

Result<SettingValues> permitted_values(const KeptSettings& proposed, const LedgerContext& context,
                                       const Options& in_force) {
  SettingValues values;
  for (const auto& [name, entry] : proposed.entries) {
    if (context.own_login.contains(name)) {
      return Error{"ERR it has no cluster-secret-file, and logs in with " + name.shown() +
                   ". Give all members the secret, or the same masteruser and masterauth"};
    }
    if (!context.is_shared(name) || !is_for_member(name, context.only_votes)) continue;
    if (!permits_entry(context, name, entry, in_force))
      return Error{"ERR " + name.shown() + ": " + kNeedsProtectedConfigs};
    values[name] = entry.value;
  }
  return values;
}

LedgerStep step_for_received(const LedgerState& before, const LedgerContext& context,
                             const KeptSettings& shared, const Options& in_force) {
  LedgerStep step{{context.shared_part(shared), before.untried, before.failed}};
  auto& entries = step.next.kept.entries;
  for (auto& [name, entry] : entries) {
    const auto known = before.kept.entries.find(name);
    if (known != before.kept.entries.end() && known->second.is_same_change(entry)) {
      entry = known->second;
      continue;
    }
    step.changes[name] = entry.value;
    entry.basis = basis_in(files_for_change(context, name), name);
    entry.is_forbidden = !permits_entry(context, name, entry, in_force);
    mark_untried(step.next, name);
  }
  for (const auto& [name, entry] : before.kept.entries) {
    if (!context.is_shared(name)) entries.emplace(name, entry);
    if (entries.contains(name)) continue;
    if (before.kept.version.epoch > 0 && context.adopted.entry(name) &&
        is_old_deletion(entry, shared)) {
      // Keep the tombstone, since this server's config files still define the deleted setting.
      entries[name] = {.basis = entry.basis};
    } else {
      mark_untried(step.next, name);
    }
  }
  return step;
}

LedgerStep step_for_pending(const LedgerState& before, const LedgerContext& context,
                            const Options& in_force) {
  std::set<SettingName> pending = before.untried;
  for (const auto& [name, error] : before.failed) pending.insert(name);
  LedgerStep step{{before.kept}};
  for (const SettingName& name : pending) {
    if (!is_for_member(name, context.only_votes)) continue;
    const auto named = step.next.kept.entries.find(name);
    if (named == step.next.kept.entries.end()) {
      if (context.adopted.implies(name)) {
        step.changes[name] = std::nullopt;
      } else if (context.adopted.values.contains(name) || name.kind != SettingKind::kOption) {
        step.changes[name] = value_in(context.adopted.values, name);
      }
      continue;
    }
    KeptSetting& entry = named->second;
    entry.is_forbidden = entry.is_forbidden && !entry.is_outranked() &&
                         !permits_entry(context, name, entry, in_force);
    if (entry.is_forbidden) {
      step.next.failed[name] = kNeedsProtectedConfigs;
    } else {
      step.changes[name] = value_after_edits(context.adopted, name, entry);
    }
  }
  return step;
}

// ---- The configuration

// Lets config file edits override the values saved in `kept`, and normally erases those entries. A
// group-wide entry stays, marked as overridden (is_outranked), until this server is the master and
// can send the edit to the group.
KeptSettings after_edits(KeptSettings kept, const Configuration& configuration,
                         const LedgerContext& context) {
  for (auto& [name, entry] : kept.entries) {
    if (!is_edited_in(configuration, name, entry)) {
      entry.basis = basis_in(configuration, name);
      continue;
    }
    entry.basis.is_outranked = true;
    if (context.is_shared(name)) continue;
    entry.value = value_after_edits(configuration, name, entry);
    if (entry.value != value_in(configuration.values, name))
      entry.basis = basis_in(configuration, name);
  }
  std::erase_if(kept.entries, [&](const auto& named) {
    return named.second.is_outranked() && !context.is_shared(named.first);
  });
  return kept;
}

SettingValue value_after_edits(const Configuration& configuration, const SettingName& name,
                               const KeptSetting& entry) {
  if (!entry.is_outranked()) return entry.value;
  if (!entry.basis.rules && configuration.sets_only_password(name))
    return configuration.with_own_password(entry.value);
  return value_after_edit(name, entry.basis.rules, value_in(configuration.values, name),
                          entry.value);
}

LedgerStep step_for_start(KeptSettings kept, const Configuration& configuration,
                          const Options& options) {
  // Kept options decide which login is this member's own, so Ledger::follow_files() sees to that.
  const LedgerContext context{.is_in_group = options.has_failover_group()};
  LedgerStep step{{after_edits(std::move(kept), configuration, context)}};
  for (const auto& [name, entry] : step.next.kept.entries) {
    if (name.runtime() < Runtime::kLocal || !is_for_member(name, options.failover_vote_only))
      continue;
    if (entry.is_forbidden && !entry.is_outranked()) {
      step.next.failed[name] = kNeedsProtectedConfigs;
    } else {
      step.changes[name] = value_after_edits(configuration, name, entry);
    }
  }
  return step;
}

// A restored copy must not reach a database that its own configuration could not name by a command.
KeptSettings after_restore(KeptSettings own, const KeptSettings& of_backup,
                           const Configuration& configuration, const Options& options) {
  const LedgerContext context{.adopted = configuration};
  const size_t known = own.entries.size();
  for (auto [name, entry] : of_backup.entries) {
    if (name.runtime() != Runtime::kShared || (known > 0 && name.kind != SettingKind::kUser))
      continue;
    entry.is_forbidden = !permits_entry(context, name, entry, options);
    own.entries.emplace(name, std::move(entry));
  }
  if (own.entries.size() == known) return own;
  own.version.serial++;
  own.version = std::max(own.version, of_backup.version);
  return own;
}

}  // namespace cobnut
