#include "settings/ledger.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "base/files.h"
#include "base/log.h"
#include "base/sha1.h"
#include "base/text.h"
#include "persist/aof/replay/last_run.h"
#include "server_state/user_sources.h"
#include "settings/in_data.h"

namespace cobnut {
namespace {

constexpr mode_t kKeptFileMode = 0600;  // Only the owner may read the file, since it has passwords.

std::string kept_file_of(const Options& options) { return options.dir + "/settings.kept"; }

// Returns empty settings if settings.kept is missing. An error says how to start without that file.
Result<KeptSettings> read_kept_file(const std::string& path) {
  std::string text;
  const int error = read_whole_file(path, kKeptSettingsBytesMax, text);
  if (error == ENOENT) return KeptSettings();
  Result<KeptSettings> kept =
      error == 0 ? KeptSettings::of(text)
                 : Error{error == EFBIG ? "it is larger than 64 MiB" : strerror(error)};
  if (kept.ok()) return kept;
  return Error{"cannot read " + path + ": " + kept.error() +
               ". To start without the kept settings, add --load-kept-settings no"};
}

// Replaces settings.kept atomically. It writes and syncs a temporary file, calls `before_rename`,
// and renames. If `before_rename` fails, the old file stays, and that error is returned.
Status write_kept_file(const std::string& path, const KeptSettings& kept,
                       const std::function<Status()>& before_rename = nullptr) {
  const std::string text = kept.text();
  if (text.size() > kKeptSettingsBytesMax)
    return Error{"ERR the kept settings would be larger than 64 MiB"};
  Status went_on = Ok{};
  int error = replace_file(AT_FDCWD, path, path + ".new", kKeptFileMode, [&](int file) {
    if (fchmod(file, kKeptFileMode) != 0 || !write_all(file, text) || fsync(file) != 0)
      return errno;
    if (before_rename) went_on = before_rename();
    return went_on.ok() ? 0 : ECANCELED;
  });
  RETURN_IF_ERROR(went_on);
  if (error == 0) error = sync_parent(path);
  if (error == 0) return Ok{};
  return Error{"ERR cannot save " + printable(path) + ": " + strerror(error)};
}

bool may_keep(const Options& options) {
  return options.keep_settings || !options.is_written("keep-settings");
}

// Returns the settings that a start begins with. A server that has kept any goes on keeping, also
// without the AOF, since it would otherwise admit the users that commands have deleted.
Result<KeptSettings> find_kept_settings(const Configuration& configuration, Options& options,
                                        LedgerStart& start) {
  const bool is_of_other_server = !options.keep_settings && aof::is_log_locked(options.dir);
  const bool has_file = !is_of_other_server && access(start.path.c_str(), F_OK) == 0;
  Result<KeptSettings> own = has_file ? read_kept_file(start.path) : KeptSettings();
  RETURN_IF_ERROR(own);
  Result<KeptSettings> of_backup = settings_of_restored_data(options, *own);
  RETURN_IF_ERROR(of_backup);
  KeptSettings kept = after_restore(*own, *of_backup, configuration, options);
  start.is_restored = kept != *own;
  options.found.has_kept_settings = !kept.entries.empty();
  options.keep_settings |= options.found.has_kept_settings;
  return kept;
}

}  // namespace

// ---- Startup

Result<LedgerStart> LedgerStart::load(const Configuration& configuration, Options& options,
                                      acl::UserList& users, std::vector<std::string>& notes) {
  // --load-kept-settings no is for one start only. Reset it, so CONFIG REWRITE does not save it.
  const bool loads = std::exchange(options.load_kept_settings, true);
  LedgerStart start{kept_file_of(options), options.keep_settings, may_keep(options) && !loads};
  if (!may_keep(options) && access(start.path.c_str(), F_OK) == 0) {
    notes.push_back("keep-settings is no, so " + start.path +
                    " is ignored: users that commands have deleted are back");
  }
  if (!may_keep(options) || !loads) return start;
  Result<KeptSettings> kept = find_kept_settings(configuration, options, start);
  RETURN_IF_ERROR(kept);
  start.keeps = options.keep_settings;
  if (!start.keeps) return start;
  LedgerStep step = step_for_start(std::move(*kept), configuration, options);
  start.state = std::move(step.next);

  const acl::Catalog catalog = catalog_of(command_table());
  const acl::RuleContext context = rule_context_of(catalog, options);
  SettingsDraft draft{std::move(options), std::move(users)};
  const auto take = [&](const SettingValues& values) { return draft.take(values, context); };
  start.state.failed.merge(apply_most(step.changes, take));
  options = std::move(draft.options);
  users = std::move(draft.users);
  for (const auto& [name, error] : start.state.failed) {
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
  const std::string path = kept_file_of(options);
  if (may_keep(options) && options.load_kept_settings && access(path.c_str(), F_OK) == 0)
    RETURN_IF_ERROR(read_kept_file(path));
  if (!options.keep_settings || access(options.dir.c_str(), W_OK | X_OK) == 0) return Ok{};
  return Error{"keep-settings: cannot write to " + options.dir + ": " + strerror(errno)};
}

Ledger::Ledger(Server& server, ConfigFiles& files, LedgerStart start)
    : server_(server),
      files_(files),
      first_directory_(parent_of(start.path)),
      path_(std::move(start.path)),
      keeps_(start.keeps),
      discards_file_(start.discards_file),
      is_restored_(start.is_restored),
      context_{server.options.current().has_failover_group(),
               server.options.current().failover_vote_only},
      state_(std::move(start.state)) {
  if (keeps_) begin_keeping();
}

void Ledger::begin_keeping() {
  keeps_ = true;
  context_.adopted = files_.adopted();
  publish(state());
}

// Schedules a rewrite of settings.kept if a config file edit overrode a saved value at startup. The
// rewrite removes the old value, which would otherwise return if the user undid the edit.
Status Ledger::open() {
  if (is_restored_) {
    log::info("config", "the kept settings come from the restored data");
    const Status saved = write_kept_file(path_, kept());
    return saved.ok() ? saved : Error{cause_in_reply(saved.error())};
  }
  if (!(keeps_ || discards_file_) || access(path_.c_str(), F_OK) != 0) return Ok{};
  if (discards_file_) {
    log::warning("config", "this start ignores the kept settings, and moves them to {}.old", path_);
    return rename_durably(path_, path_ + ".old");
  }
  Result<KeptSettings> saved = read_kept_file(path_);
  is_unsaved_ = !saved.ok() || *saved != kept();
  return Ok{};
}

// ---- The state

LedgerState Ledger::state() const {
  const MutexLock lock(mutex_);
  return state_;
}

KeptSettings Ledger::kept() const {
  const MutexLock lock(mutex_);
  return state_.kept;
}

SettingsVersion Ledger::version() const {
  const MutexLock lock(mutex_);
  return state_.kept.version;
}

SettingErrors Ledger::unapplied() const {
  const MutexLock lock(mutex_);
  return state_.failed;
}

SettingsDraft Ledger::draft_now() const {
  const OptionsReadGuard reads(server_.options, PublishedOptions::Other::kSettings);
  return {server_.options.current(), server_.users.all()};
}

// ---- The commit path

Status Ledger::commit_step(LedgerStep step, SaveRule rule, uint64_t asking_id) {
  const bool saves_afterwards = rule == SaveRule::kBestEffort && step.next.kept != kept();
  if (rule == SaveRule::kAllOrNothing) RETURN_IF_ERROR(save_and_apply(step, asking_id));
  adopt_overridden(std::move(step.changes));
  publish(std::move(step.next));
  return saves_afterwards ? save() : Ok{};
}

// Writes and syncs a new settings.kept, applies the changes, and then renames the file into place.
// If the rename or the sync of the directory fails, it undoes the changes.
Status Ledger::save_and_apply(const LedgerStep& step, uint64_t asking_id) {
  const SettingsDraft draft = draft_now();
  const SettingValues before = values_of(draft.options, draft.users);
  bool is_applied = false;
  Status saved = write_kept_file(path_, step.next.kept, [&] {
    Status applied = put_into_force(server_, step.changes, asking_id);
    is_applied = applied.ok();
    return applied;
  });
  if (saved.ok()) {
    is_unsaved_ = false;
  } else if (is_applied) {  // The rename or the sync failed, so the file's content is unknown.
    SettingValues undone;
    for (const auto& [name, value] : step.changes) undone[name] = value_in(before, name);
    static_cast<void>(put_into_force(server_, undone, asking_id));
    is_unsaved_ = true;
  }
  return saved;
}

Status Ledger::save() {
  Status saved = write_kept_file(path_, kept());
  if (!saved.ok() && !is_unsaved_)
    log::warning("config", "{}. It is tried again", cause_in_reply(saved.error()));
  is_unsaved_ = !saved.ok();
  return saved;
}

// A command wins over an earlier config file edit of the same setting that was not reloaded yet.
// This marks such edits as accepted, so that a later CONFIG RELOAD does not apply them.
void Ledger::adopt_overridden(SettingValues changes) {
  std::erase_if(changes,
                [this](const auto& change) { return !context_.overrides_edit(change.first); });
  if (changes.empty()) return;
  for (const auto& [name, value] : changes) {
    const SettingValue before = value_in(context_.adopted.values, name);
    if (value == value_after_edit(name, before, value_in(context_.on_disk->values, name), value))
      continue;
    log::warning("config", "a command has changed {}, so its earlier edit in the file is ignored",
                 name.shown());
  }
  files_.adopt(*context_.on_disk, changes);
}

// Makes `next` the state that all threads see, and logs its new errors.
void Ledger::publish(LedgerState next) {
  const LedgerState before = state();
  check_transition(before, next, context_);
  for (const auto& [name, error] : next.failed) {
    if (!before.failed.contains(name) || before.failed.at(name) != error)
      log::warning("config", "the kept {} is not in force: {}", name.shown(), error);
  }
  const Sha1 sum = sha1(next.kept.version.text());
  server_.settings.fingerprint.store(load_as<uint64_t>(reinterpret_cast<const char*>(sum.data())));
  server_.settings.kept.store(next.kept.entries.size());
  server_.settings.unapplied.store(next.failed.size());
  const MutexLock lock(mutex_);
  state_ = std::move(next);
}

// ---- Changes that begin at this server

void Ledger::look_at_files() {
  Result<Configuration> read = files_.read();
  context_.on_disk = read.ok() ? std::optional(std::move(*read)) : std::nullopt;
}

KeptSettings Ledger::with_changes(const SettingValues& changes, const SettingsAsker& asker) const {
  return after_changes(kept(), context_, changes, draft_now().options, asker.is_local);
}

KeptSettings Ledger::without(KeptSettings next, const SettingName& name) const {
  return after_removal(kept(), context_, std::move(next), name);
}

KeptSettings Ledger::with_renewed_deletion(const SettingName& name) const {
  return after_renewal(kept(), context_, name);
}

Status Ledger::commit(KeptSettings next, const SettingValues& changes, uint64_t asking_id) {
  if (next == kept() && !is_unsaved_) return put_into_force(server_, changes, asking_id);
  return commit_step(step_for_command(state(), std::move(next), changes), SaveRule::kAllOrNothing,
                     asking_id);
}

void Ledger::record(const std::set<SettingName>& names) {
  look_at_files();
  const SettingsDraft now = draft_now();
  const SettingValues in_force = values_of(now.options, now.users);
  SettingValues changes;
  for (const SettingName& name : names) changes[name] = value_in(in_force, name);
  KeptSettings next = with_changes(changes, {});
  const bool is_new = next != kept();
  static_cast<void>(commit_step(step_for_command(state(), std::move(next), std::move(changes)),
                                SaveRule::kBestEffort));
  if (!is_new) save_if_needed();
}

// ---- Changes that come from another member of the failover group

Status Ledger::check(const KeptSettings& proposed) const {
  SettingsDraft draft = draft_now();
  Result<SettingValues> changes = permitted_values(proposed, context_, draft.options);
  RETURN_IF_ERROR(changes);
  return draft.take(*changes, server_.users.rule_context(draft.options));
}

Status Ledger::receive(const KeptSettings& shared) {
  const Options in_force = draft_now().options;
  look_at_files();
  Status saved =
      commit_step(step_for_received(state(), context_, shared, in_force), SaveRule::kBestEffort);
  apply_pending();
  return saved;
}

void Ledger::apply_pending() {
  const LedgerState before = state();
  if (before.untried.empty() && before.failed.empty()) return;
  auto [next, changes] = step_for_pending(before, context_, draft_now().options);
  const auto apply = [this](const SettingValues& values) -> Status {
    SettingsDraft draft = draft_now();  // Validate first, since applying locks all shards.
    RETURN_IF_ERROR(draft.take(values, server_.users.rule_context(draft.options)));
    return put_into_force(server_, values);
  };
  next.failed.merge(apply_most(changes, apply));
  static_cast<void>(commit_step({std::move(next)}, SaveRule::kBestEffort));
}

// ---- Upkeep

// The file moves with the data to another `dir`. Returns true if the member's own login has
// changed.
bool Ledger::follow_options() {
  const OptionsReadGuard reads(server_.options, PublishedOptions::Other::kSettings);
  const Options& options = server_.options.current();
  if (const std::string path = kept_file_of(options); std::exchange(path_, path) != path)
    is_unsaved_ |= kept() != KeptSettings();
  const std::set<SettingName> login = login_settings(options);
  return std::exchange(context_.own_login, login) != login;
}

void Ledger::follow_files() {
  context_.on_disk.reset();
  if (!keeps_) return;
  const uint64_t generation = files_.generation();
  const bool has_other_login = follow_options();
  if (std::exchange(generation_, generation) == generation && !has_other_login) return;
  context_.adopted = files_.adopted();
  LedgerState next = state();
  next.kept = after_edits(std::move(next.kept), context_.adopted, context_);
  static_cast<void>(commit_step({std::move(next)}, SaveRule::kBestEffort));
}

SettingValues Ledger::values_under(const Configuration& newer) const {
  const KeptSettings next = after_edits(kept(), newer, context_);
  SettingValues values;
  for (const auto& [name, entry] : next.entries) {
    if (name.kind != SettingKind::kMap) values[name] = value_after_edits(newer, name, entry);
  }
  return values;
}

SettingValues Ledger::edited_shared() const {
  SettingValues values;
  const MutexLock lock(mutex_);
  for (const auto& [name, entry] : state_.kept.entries) {
    if (entry.is_outranked() && is_shared(name))
      values[name] = value_after_edits(context_.adopted, name, entry);
  }
  return values;
}

void Ledger::save_if_needed() {
  if (is_unsaved_) static_cast<void>(save());
}

void Ledger::retry() {
  save_if_needed();
  apply_pending();
}

}  // namespace cobnut
