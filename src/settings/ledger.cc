#include "settings/ledger.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/files.h"
#include "base/log.h"
#include "base/sha1.h"
#include "config/map_fields.h"
#include "server_state/user_sources.h"
#include "settings/kept_file.h"

namespace cobnut {
namespace {

// A deleted user or map that the master's files lack is remembered, since another member's files
// may still have it. This many are, so that short-lived users do not fill the file.
constexpr size_t kKeptDeletionsMax = 1000;

constexpr char kNeedsProtectedConfigs[] =
    "it changes a protected field, and enable-protected-configs does not allow that here";

std::string flag_warning_of(const SettingName& name) {
  return "a flag or standard input sets " + name.shown() +
         ", so each start undoes its kept value: move it into the configuration file";
}

// A user's rules follow the digest, so that a later edit shows which of them it changes.
std::string basis_in(const Configuration& configuration, const SettingName& name) {
  if (configuration.is_of_flag(name)) return KeptSetting::kUnknownBasis;
  const SettingValue value = value_in(configuration.values, name);
  return digest_of_value(configuration.entry(name)) +
         (name.kind == SettingKind::kUser && value ? " " + *value : "");
}

struct BasisParts {
  std::string digest;
  SettingValue rules;
};

BasisParts parts_of_basis(const KeptSetting& entry) {
  const std::string basis =
      entry.basis.substr(entry.is_outranked() ? strlen(KeptSetting::kEditedMark) : 0);
  const size_t blank = basis.find(' ');
  if (blank == std::string::npos) return {basis, std::nullopt};
  return {basis.substr(0, blank), basis.substr(blank + 1)};
}

// Returns the kept value, as far as no edit outranks it.
SettingValue value_after_edits(const Configuration& configuration, const SettingName& name,
                               const KeptSetting& entry) {
  if (!entry.is_outranked()) return entry.value;
  return value_after_edit(name, parts_of_basis(entry).rules, value_in(configuration.values, name),
                          entry.value);
}

// An edit that is undone no longer counts. That of a map does, since this server may not permit the
// kept one.
bool is_edited_in(const Configuration& configuration, const SettingName& name,
                  const KeptSetting& entry) {
  if (entry.is_outranked() && name.kind == SettingKind::kMap) return true;
  return entry.basis != KeptSetting::kUnknownBasis &&
         parts_of_basis(entry).digest != digest_of_value(configuration.entry(name));
}

// Returns what a start makes of a kept value. REQUIRES: configuration.is_of_flag(name)
SettingValue value_beside_flag(const Configuration& configuration, const SettingName& name,
                               const SettingValue& value) {
  return configuration.sets_only_password(name) ? configuration.with_own_password(value)
                                                : value_in(configuration.values, name);
}

// A group's master shares the edit of a shared setting, so the entry must stay until then.
void note_edits(KeptSettings& kept, const Configuration& configuration, bool is_in_group) {
  for (auto& [name, entry] : kept.entries) {
    if (configuration.is_of_flag(name)) continue;
    if (!is_edited_in(configuration, name, entry)) {
      entry.basis = basis_in(configuration, name);
      continue;
    }
    if (!entry.is_outranked()) entry.basis.insert(0, KeptSetting::kEditedMark);
    if (is_in_group) continue;
    entry.value = value_after_edits(configuration, name, entry);
    if (entry.value != value_in(configuration.values, name))
      entry.basis = basis_in(configuration, name);
  }
  std::erase_if(kept.entries, [&](const auto& named) {
    return named.second.is_outranked() &&
           !(is_in_group && named.first.runtime() == Runtime::kShared);
  });
}

// A member that only votes holds no keys, and may lack what a map needs.
bool is_for_member(const SettingName& name, bool only_votes) {
  return !only_votes || name.kind != SettingKind::kMap;
}

// The map of `after` has other protected fields than that of `before`.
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

// Whether a master may have dropped this deletion for its age. Its stamp is 0 once a member has
// held on to it.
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

// Returns the kept settings that a start is to apply. It notes why it leaves others out.
SettingValues values_at_start(LedgerStart& start, const Configuration& configuration,
                              const Options& options, std::vector<std::string>& notes) {
  SettingValues values;
  for (const auto& [name, entry] : start.kept.entries) {
    if (name.runtime() < Runtime::kLocal || !is_for_member(name, options.failover_vote_only))
      continue;
    if (configuration.is_of_flag(name)) {
      values[name] = value_beside_flag(configuration, name, entry.value);
      if (values[name] != entry.value) notes.push_back(flag_warning_of(name));
    } else if (entry.is_forbidden && !entry.is_outranked()) {
      start.unapplied[name] = kNeedsProtectedConfigs;
    } else {
      values[name] = value_after_edits(configuration, name, entry);
    }
  }
  return values;
}

}  // namespace

// ---- The start

Result<LedgerStart> LedgerStart::load(const Configuration& configuration, Options& options,
                                      acl::UserList& users, std::vector<std::string>& notes) {
  const bool loads = std::exchange(options.load_kept_settings, true);  // for CONFIG REWRITE
  LedgerStart start{kept_file_of(options), options.keep_settings, options.keep_settings && !loads};
  if (!start.keeps && access(start.path.c_str(), F_OK) == 0) {
    notes.push_back("keep-settings is no, so " + start.path +
                    " is ignored: users that commands have deleted are back");
  }
  if (!start.keeps || !loads) return start;
  Result<KeptSettings> kept = read_kept_file(start.path);
  RETURN_IF_ERROR(kept);
  start.kept = std::move(*kept);
  note_edits(start.kept, configuration, options.has_failover_group());

  const acl::Catalog catalog = catalog_of(command_table());
  const acl::RuleContext context = rule_context_of(catalog, options);
  SettingsDraft draft{std::move(options), std::move(users)};
  const auto take = [&](const SettingValues& values) { return draft.take(values, context); };
  start.unapplied.merge(
      apply_most(values_at_start(start, configuration, draft.options, notes), take));
  options = std::move(draft.options);
  users = std::move(draft.users);
  for (const auto& [name, error] : start.unapplied) {
    const bool is_unknown = name.kind == SettingKind::kOption && name.option() == nullptr;
    if (!options.has_failover_group() && !is_unknown) {
      return Error{"the kept " + name.shown() + " does not fit the configuration: " + error +
                   ". To start without the kept settings, add --load-kept-settings no"};
    }
    notes.push_back("the kept " + name.shown() + " is not in force: " + error);
  }
  return start;
}

Status check_kept_settings(const Options& options) {
  if (!options.keep_settings) return Ok{};
  if (options.load_kept_settings) RETURN_IF_ERROR(read_kept_file(kept_file_of(options)));
  if (access(options.dir.c_str(), W_OK | X_OK) == 0) return Ok{};
  return Error{"keep-settings: cannot write to " + options.dir + ": " + strerror(errno)};
}

Ledger::Ledger(Server& server, ConfigFiles& files, LedgerStart start)
    : server_(server),
      files_(files),
      path_(std::move(start.path)),
      keeps_(start.keeps),
      discards_file_(start.discards_file),
      is_in_group_(server.options.current().has_failover_group()),
      only_votes_(server.options.current().failover_vote_only),
      unapplied_(std::move(start.unapplied)) {
  if (!keeps_) return;
  configuration_ = files.adopted();
  server_.settings.unapplied.store(unapplied().size());
  publish(std::move(start.kept));
}

// The start may have dropped settings whose entries were edited. They must not return if the edit
// is undone.
Status Ledger::open() {
  if (!keeps_ || access(path_.c_str(), F_OK) != 0) return Ok{};
  if (discards_file_) {
    log::warning("config", "this start ignores the kept settings, and moves them to %s.old",
                 path_.c_str());
    return rename_durably(path_, path_ + ".old");
  }
  Result<KeptSettings> saved = read_kept_file(path_);
  is_unsaved_ = !saved.ok() || *saved != kept();
  return Ok{};
}

// ---- The state

KeptSettings Ledger::kept() const {
  const MutexLock lock(mutex_);
  return kept_;
}

SettingErrors Ledger::unapplied() const {
  const MutexLock lock(mutex_);
  return unapplied_;
}

std::string Ledger::directory() const { return parent_of(path_); }

bool Ledger::is_shared(const SettingName& name) const {
  return is_in_group_ && name.runtime() == Runtime::kShared;
}

SettingsDraft Ledger::draft_now() const {
  const OptionsReadGuard reads(server_.options, PublishedOptions::Other::kSettings);
  return {server_.options.current(), server_.users.all()};
}

acl::RuleContext Ledger::rule_context(const Options& options) const {
  return server_.users.rule_context(options);
}

void Ledger::publish(KeptSettings kept) {
  const Sha1 sum = sha1(kept.version.text());
  server_.settings.fingerprint.store(load_as<uint64_t>(reinterpret_cast<const char*>(sum.data())));
  server_.settings.kept.store(kept.entries.size());
  const MutexLock lock(mutex_);
  kept_ = std::move(kept);
}

SettingsVersion Ledger::version() const {
  const MutexLock lock(mutex_);
  return kept_.version;
}

Status Ledger::save() {
  Status saved = write_kept_file(path_, kept());
  if (!saved.ok() && !is_unsaved_)
    log::warning("config", "%s. It is tried again", cause_in_reply(saved.error()).c_str());
  is_unsaved_ = !saved.ok();
  return saved;
}

// An empty error says that the setting has not been tried yet.
void Ledger::set_unapplied(SettingErrors errors) {
  const SettingErrors known = unapplied();
  for (const auto& [name, error] : errors) {
    if (!error.empty() && (!known.contains(name) || known.at(name) != error))
      log::warning("config", "the kept %s is not in force: %s", name.shown().c_str(),
                   error.c_str());
  }
  const auto has_failed = [](const auto& each) { return !each.second.empty(); };
  server_.settings.unapplied.store(
      static_cast<uint64_t>(std::ranges::count_if(errors, has_failed)));
  const MutexLock lock(mutex_);
  unapplied_ = std::move(errors);
}

// ---- Changes that begin at this server

// A shared setting is recorded even if the files agree, since those of other members may not.
KeptSettings Ledger::with_changes(const SettingValues& changes, const SettingsAsker& asker) const {
  const KeptSettings before = kept();
  const Options in_force = draft_now().options;
  KeptSettings next = before;
  uint64_t stamp = highest_stamp(before);
  for (const auto& [name, value] : changes) {
    if (name.runtime() < Runtime::kLocal) continue;
    const Configuration& files = overrides_edit(name) ? *on_disk_ : configuration_;
    const std::string basis = basis_in(files, name);
    if (!is_shared(name) && !files.is_of_flag(name) && value == value_in(files.values, name)) {
      next.entries.erase(name);
      continue;
    }
    const auto [at, is_new] = next.entries.try_emplace(name);
    KeptSetting& entry = at->second;
    if (!is_new && entry.value == value && entry.basis == basis) continue;
    const bool is_by_local_client = changes_protected_field(name, in_force, value)
                                        ? asker.is_local
                                        : is_new || entry.is_by_local_client;
    entry = {value, ++stamp, is_by_local_client, false, basis};
  }
  forget_old_deletions(next, configuration_);
  return with_next_version(std::move(next));
}

KeptSettings Ledger::without(KeptSettings next, const SettingName& name) const {
  next.entries.erase(name);
  return with_next_version(std::move(next));
}

KeptSettings Ledger::with_renewed_deletion(const SettingName& name) const {
  KeptSettings next = kept();
  KeptSetting& entry = next.entries.at(name);
  if (is_old_deletion(entry, next)) entry.stamp = highest_stamp(next) + 1;
  return with_next_version(std::move(next));
}

void Ledger::look_at_files() {
  Result<Configuration> read = files_.read();
  on_disk_ = read.ok() ? std::optional(std::move(*read)) : std::nullopt;
}

// A change outranks an earlier edit that no reload has applied. But a removed user is still to be
// revoked, and a new requirepass fits any rules.
bool Ledger::overrides_edit(const SettingName& name) const {
  return on_disk_ && name.runtime() >= Runtime::kLocal &&
         on_disk_->entry(name) != configuration_.entry(name) &&
         (name.kind != SettingKind::kUser || on_disk_->entry(name)) &&
         !on_disk_->sets_only_password(name);
}

// No later reload applies the edits that these changes override.
void Ledger::adopt_overridden(SettingValues changes) {
  std::erase_if(changes, [this](const auto& change) { return !overrides_edit(change.first); });
  if (changes.empty()) return;
  for (const auto& [name, value] : changes) {
    const SettingValue before = value_in(configuration_.values, name);
    if (value == value_after_edit(name, before, value_in(on_disk_->values, name), value)) continue;
    log::warning("config", "a command has changed %s, so its earlier edit in the file is ignored",
                 name.shown().c_str());
  }
  files_.adopt(*on_disk_, changes);
}

// In a group the version stands for the shared settings alone.
KeptSettings Ledger::with_next_version(KeptSettings next) const {
  const KeptSettings before = kept();
  if (is_in_group_ ? next.shared_part() != before.shared_part() : next != before)
    next.version.serial++;
  return next;
}

Status Ledger::commit(KeptSettings next, const SettingValues& changes, uint64_t asking_id) {
  if (next == kept() && !is_unsaved_) return put_into_force(server_, changes, asking_id);
  const SettingsDraft draft = draft_now();
  const SettingValues before = values_of(draft.options, draft.users);
  bool is_applied = false;
  Status saved = write_kept_file(path_, next, [&] {
    Status applied = put_into_force(server_, changes, asking_id);
    is_applied = applied.ok();
    return applied;
  });
  if (!saved.ok() && is_applied) {  // The file may have either content now.
    SettingValues undone;
    for (const auto& [name, value] : changes) undone[name] = value_in(before, name);
    static_cast<void>(put_into_force(server_, undone, asking_id));
    is_unsaved_ = true;
  }
  RETURN_IF_ERROR(saved);
  is_unsaved_ = false;
  SettingErrors errors = unapplied();
  for (const auto& [name, value] : changes) {
    errors.erase(name);
    if (next.entries.contains(name)) warn_of_flag(name, value);
  }
  adopt_overridden(changes);
  publish(std::move(next));
  set_unapplied(std::move(errors));
  return Ok{};
}

void Ledger::warn_of_flag(const SettingName& name, const SettingValue& value) const {
  if (configuration_.is_of_flag(name) && value != value_beside_flag(configuration_, name, value))
    log::warning("config", "%s", flag_warning_of(name).c_str());
}

// ---- Changes that come from another member

// This server's own files may give a map the same fields anyway.
bool Ledger::permits(const SettingName& name, const KeptSetting& entry,
                     const Options& in_force) const {
  if (allows(in_force.enable_protected_configs, entry.is_by_local_client) ||
      !changes_protected_field(name, in_force, entry.value))
    return true;
  Options of_files;
  return set_value(of_files, name, configuration_.entry(name)).ok() &&
         !changes_protected_field(name, of_files, entry.value);
}

Status Ledger::check(const KeptSettings& proposed) const {
  SettingsDraft draft = draft_now();
  SettingValues changes;
  for (const auto& [name, entry] : proposed.entries) {
    if (!is_shared(name) || !is_for_member(name, only_votes_)) continue;
    if (!permits(name, entry, draft.options))
      return Error{"ERR " + name.shown() + ": " + kNeedsProtectedConfigs};
    changes[name] = entry.value;
  }
  return draft.take(changes, rule_context(draft.options));
}

Status Ledger::receive(const KeptSettings& shared) {
  const KeptSettings before = kept();
  const Options in_force = draft_now().options;
  KeptSettings next = shared.shared_part();
  SettingErrors pending = unapplied();
  SettingValues changes;
  look_at_files();
  for (auto& [name, entry] : next.entries) {
    const auto known = before.entries.find(name);
    if (known != before.entries.end() && known->second.is_same_change(entry)) {
      entry = known->second;
      continue;
    }
    changes[name] = entry.value;
    entry.basis = basis_in(overrides_edit(name) ? *on_disk_ : configuration_, name);
    entry.is_forbidden = !permits(name, entry, in_force);
    pending[name].clear();
    warn_of_flag(name, entry.value);
  }
  for (const auto& [name, entry] : before.entries) {
    if (!is_shared(name)) next.entries.emplace(name, entry);
    if (next.entries.contains(name)) continue;
    if (before.version.epoch > 0 && configuration_.entry(name) && is_old_deletion(entry, shared)) {
      next.entries[name] = {.basis = entry.basis};  // These files would bring it back.
    } else {
      pending[name].clear();
    }
  }
  adopt_overridden(std::move(changes));
  publish(std::move(next));
  set_unapplied(std::move(pending));
  Status saved = save();
  apply_pending();
  return saved;
}

void Ledger::apply_pending() {
  const SettingErrors pending = unapplied();
  if (pending.empty()) return;
  const Options in_force = draft_now().options;
  KeptSettings next = kept();
  SettingValues changes;
  SettingErrors errors;
  for (const auto& [name, error] : pending) {
    if (!is_for_member(name, only_votes_)) continue;
    const auto named = next.entries.find(name);
    if (named == next.entries.end()) {
      if (configuration_.values.contains(name) || name.kind != SettingKind::kOption)
        changes[name] = value_in(configuration_.values, name);
      continue;
    }
    KeptSetting& entry = named->second;
    entry.is_forbidden =
        entry.is_forbidden && !entry.is_outranked() && !permits(name, entry, in_force);
    if (entry.is_forbidden) errors[name] = kNeedsProtectedConfigs;
    if (!entry.is_forbidden) changes[name] = value_after_edits(configuration_, name, entry);
  }
  const auto apply = [this](const SettingValues& values) -> Status {
    SettingsDraft draft = draft_now();  // A check stops no client, unlike a try.
    RETURN_IF_ERROR(draft.take(values, rule_context(draft.options)));
    return put_into_force(server_, values);
  };
  errors.merge(apply_most(changes, apply));
  set_unapplied(std::move(errors));
  replace(std::move(next));
}

// ---- Upkeep

void Ledger::replace(KeptSettings next) {
  if (next == kept()) return;
  publish(std::move(next));
  static_cast<void>(save());
}

void Ledger::follow_files() {
  on_disk_.reset();
  const uint64_t generation = files_.generation();
  if (!keeps_ || std::exchange(generation_, generation) == generation) return;
  configuration_ = files_.adopted();
  KeptSettings next = kept();
  note_edits(next, configuration_, is_in_group_);
  replace(std::move(next));
}

SettingValues Ledger::values_under(const Configuration& newer) const {
  KeptSettings next = kept();
  note_edits(next, newer, is_in_group_);
  SettingValues values;
  for (const auto& [name, entry] : next.entries) {
    if (name.kind != SettingKind::kMap && !newer.is_of_flag(name))
      values[name] = value_after_edits(newer, name, entry);
  }
  return values;
}

SettingValues Ledger::edited_shared() const {
  SettingValues values;
  const MutexLock lock(mutex_);
  for (const auto& [name, entry] : kept_.entries) {
    if (entry.is_outranked()) values[name] = value_after_edits(configuration_, name, entry);
  }
  return values;
}

void Ledger::retry() {
  if (is_unsaved_) static_cast<void>(save());
  apply_pending();
}

}  // namespace cobnut
