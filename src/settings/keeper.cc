#include "settings/keeper.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "config/archive_checks.h"
#include "settings/digests.h"
#include "settings/in_data.h"

namespace cobnut {
namespace {

constexpr size_t kSettingsJobsMax = 10'000;  // limits how many clients may wait for this thread
constexpr std::chrono::milliseconds kSettingsTick{50};
constexpr int64_t kSettingsRetryMs = 1000;
constexpr int64_t kOptionPatienceMs = 3000;  // The reply to CONFIG SET waits so long for the disk.
constexpr size_t kNamesLoggedMax = 1000;     // bytes

using Saving = SettingsState::Saving;

// `dir` needs a restart, since the paths of settings.kept and the aclfile would not follow it.
bool needs_restart(const SettingName& name) {
  const Option* const option = name.option();
  return option != nullptr &&
         (name.name == "dir" || (!option->is_settable() && !is_archive_option(name.name)));
}

std::string names_for_log(const std::vector<std::string>& names) {
  return names.empty() ? "nothing" : printable(join(names, ", "), kNamesLoggedMax);
}

// Returns the values that CONFIG RELOAD should apply. A setting that a command has changed keeps
// its value, unless its own line was edited. So editing acl-pubsub-default does not undo an ACL
// SETUSER. `kept` has the values from settings.kept, with the config file edits already applied.
SettingValues edits_to_apply(const Configuration& adopted, const Configuration& newer,
                             const SettingValues& in_force, const SettingValues& kept) {
  SettingValues edits = adopted.edits_in(newer);
  for (auto& [name, value] : edits) {
    const SettingValue before = value_in(adopted.values, name), now = value_in(in_force, name);
    if (kept.contains(name)) {
      value = kept.at(name);
    } else if (adopted.entry(name) == newer.entry(name) && now != before) {
      value = now;
    } else {
      value = value_after_edit(name, before, value, now);
    }
  }
  return edits;
}

// Removes the edits that need a restart from `edits`. The report lists the removed edits and the
// remaining ones separately. It omits each edit that matches the running value.
ReloadReport sort_edits(SettingValues& edits, const SettingValues& in_force) {
  ReloadReport report;
  std::erase_if(edits, [&](const auto& edit) {
    const auto& [name, value] = edit;
    if (value == value_in(in_force, name)) return false;
    (needs_restart(name) ? report.needs_restart : report.applied).push_back(name.shown());
    return needs_restart(name);
  });
  return report;
}

// An option without a line follows the others by itself, so a reload must not make it a written
// one.
void leave_to_rules(const Options& running, const Configuration& adopted,
                    const Configuration& newer, const SettingValues& edits, SettingValues& changes,
                    ReloadReport& report) {
  for (const auto& [name, value] : edits) {
    // A new line counts even if it has the implied value, since the same reload may change that.
    if (adopted.implies(name) && newer.entry(name)) changes[name] = value;
    if (!newer.implies(name)) continue;
    if (adopted.entry(name)) {
      changes[name] = std::nullopt;
    } else {
      changes.erase(name);
      if (running.is_written(name.name)) std::erase(report.applied, name.shown());
    }
  }
}

}  // namespace

SettingsKeeper::SettingsKeeper(Server& server, const CommandLine& line, Configuration configuration,
                               LedgerStart start)
    : server_(server),
      keeps_(start.keeps),
      files_(line, std::move(configuration)),
      ledger_(server, files_, std::move(start)),
      sharing_(server, ledger_, [this] { return thread_.is_stopping(); }) {
  server.settings.keeper = this;
}

// ---- The thread

Status SettingsKeeper::start() {
  RETURN_IF_ERROR(ledger_.open());
  if (!keeps_) return Ok{};
  const MutexLock lock(mutex_);
  return start_thread_once();
}

Status SettingsKeeper::start_thread_once() {
  if (thread_.is_running()) return Ok{};
  return thread_.start(
      "settings", [this] { run(); }, ThreadKind::kBackground);
}

void SettingsKeeper::stop() {
  MutexLock lock(mutex_);
  is_closed_ = true;
  lock.unlock();
  thread_.stop();
}

Status SettingsKeeper::post(std::function<void()> job) {
  MutexLock lock(mutex_);
  if (is_closed_) return Error{"ERR the server is stopping"};
  if (jobs_.size() == kSettingsJobsMax) return Error{"TRYAGAIN too many changes of settings wait"};
  if (const Status started = keeps_ ? Ok{} : start_thread_once(); !started.ok())
    return Error{"ERR " + started.error()};
  jobs_.push_back(std::move(job));
  lock.unlock();
  thread_.wake();
  return Ok{};
}

std::function<void()> SettingsKeeper::take_job() {
  const MutexLock lock(mutex_);
  if (jobs_.empty()) return nullptr;
  std::function<void()> job = std::move(jobs_.front());
  jobs_.pop_front();
  return job;
}

void SettingsKeeper::run() {
  int64_t retry_ms = 0;
  for (;;) {
    // The stop flag is read before the queue, so that a job posted just before a stop still runs.
    const bool is_stopping = thread_.is_stopping();
    ledger_.follow_files();
    save_changes();
    const std::function<void()> job = take_job();
    if (job) job();
    if (!job && is_stopping) return ledger_.save_if_needed();
    if (keeps_ && !is_stopping && server_.lifecycle.phase() <= Phase::kServing) {
      if (monotonic_clock_ms() >= retry_ms) {
        ledger_.retry();
        retry_ms = monotonic_clock_ms() + kSettingsRetryMs;
      }
      if (server_.cluster.group != nullptr) sharing_.tick();
    }
    show_saving();
    if (job) continue;
    if (keeps_ && server_.cluster.group != nullptr) {
      thread_.wait_for(kSettingsTick);
    } else if (!ledger_.is_saved() || server_.settings.unapplied.load() > 0) {
      thread_.wait_for(std::chrono::milliseconds(kSettingsRetryMs));
    } else {
      thread_.wait();
    }
  }
}

// ---- Changes that commands have put into force

bool SettingsKeeper::note_change(const std::set<SettingName>& names, const Options& in_force) {
  MutexLock lock(mutex_);
  if (in_force.keep_settings && !keeps_ && !is_closed_) {
    const Status started = start_thread_once();
    if (!started.ok()) log::warning("config", "settings are not kept: {}", started.error());
    keeps_ = started.ok();
  }
  for (const SettingName& name : names) {
    if (keeps_ || name.kind == SettingKind::kOption) changed_.insert(name);
  }
  if (!keeps_ || is_closed_) return false;
  has_changes_ = true;
  if (const Saving saving = server_.settings.saving.load();
      saving == Saving::kDone || saving == Saving::kFailed) {
    pending_since_ms_ = monotonic_clock_ms();
    server_.settings.saving.store(Saving::kPending);
  }
  lock.unlock();
  thread_.wake();
  return true;
}

// The ledger reads the values anew, so it ends with the last one, in whichever order clients came.
void SettingsKeeper::save_changes() {
  MutexLock lock(mutex_);
  if (!std::exchange(has_changes_, false)) return;
  std::set<SettingName> names = std::exchange(changed_, {});
  lock.unlock();
  if (!ledger_.keeps()) {  // The earlier changes of this run are to last as long as its data too.
    ledger_.begin_keeping();
    const SettingsDraft now = ledger_.draft_now();
    for (const auto& [name, value] :
         changes_between(files_.adopted().values, values_of(now.options, now.users))) {
      if (name.kind != SettingKind::kOption) names.insert(name);
    }
  }
  ledger_.follow_files();
  ledger_.record(names);
  note_settings_in_data(true);
  show_saving();
}

void SettingsKeeper::show_saving() {
  const Saving now = ledger_.is_saved() ? Saving::kDone : Saving::kFailed;
  const MutexLock lock(mutex_);
  if (!has_changes_ && server_.settings.saving.exchange(now) != now) server_.positions_moved();
}

// An operator may need CONFIG SET to get away from a disk that hangs.
void SettingsKeeper::notice_stall() {
  if (server_.settings.saving.load() != Saving::kPending) return;
  MutexLock lock(mutex_);
  if (server_.settings.saving.load() != Saving::kPending ||
      monotonic_clock_ms() < pending_since_ms_ + kOptionPatienceMs)
    return;
  server_.settings.saving.store(Saving::kOverdue);
  lock.unlock();
  server_.positions_moved();
  log::warning("config", "changed settings are in force, but still wait to be saved");
}

// ---- Changes that this thread runs

// Runs `edit` on a copy of the settings, and returns the values that it has set. A new requirepass
// also changes the user `default`.
Result<SettingValues> SettingsKeeper::plan(const Edit& edit) const {
  SettingsDraft draft = ledger_.draft_now();
  const std::string password = draft.options.requirepass;
  Result<std::set<SettingName>> names = edit(draft);
  RETURN_IF_ERROR(names);
  if (draft.options.requirepass != password) {
    acl::UserPointer& user = draft.users.at(kDefaultUserName.name);
    user = std::make_shared<const acl::User>(user->with_password(draft.options.requirepass));
    names->insert(kDefaultUserName);
  }
  const SettingValues values = values_of(draft.options, draft.users);
  SettingValues changes;
  for (const SettingName& name : *names) changes[name] = value_in(values, name);
  return changes;
}

bool SettingsKeeper::are_shared_in_force(const SettingValues& changes) const {
  const SettingsDraft now = ledger_.draft_now();
  const SettingValues in_force = values_of(now.options, now.users);
  return std::ranges::all_of(changes, [&](const auto& change) {
    return !ledger_.is_shared(change.first) || change.second == value_in(in_force, change.first);
  });
}

// Only the master may change a setting that the failover group shares. But a replica accepts a
// command that sets the current value, since tools send the same command to every member.
Status SettingsKeeper::change(const Edit& edit, const SettingsAsker& asker) {
  Result<SettingValues> changes = plan(edit);
  RETURN_IF_ERROR(changes);
  ledger_.look_at_files();
  const auto is_shared = [&](const auto& change) { return ledger_.is_shared(change.first); };
  if (std::ranges::any_of(*changes, is_shared)) {
    Status leads = sharing_.lead();
    if (leads.ok()) {
      changes = plan(edit);  // lead() may have fetched newer settings from other members.
      RETURN_IF_ERROR(changes);
      return sharing_.change(ledger_.with_changes(*changes, asker), *changes, asker.id);
    }
    if (!leads.error().starts_with("READONLY") || !are_shared_in_force(*changes)) return leads;
    std::erase_if(*changes, is_shared);
  }
  return ledger_.commit(ledger_.with_changes(*changes, asker), *changes, asker.id);
}

Result<bool> SettingsKeeper::forget(const SettingName& name, const SettingsAsker& asker) {
  if (ledger_.is_shared(name)) RETURN_IF_ERROR(sharing_.lead());
  if (!ledger_.kept().entries.contains(name)) return false;
  if (KeptSettings renewed = ledger_.with_renewed_deletion(name);
      ledger_.is_shared(name) && renewed != ledger_.kept())
    RETURN_IF_ERROR(sharing_.change(std::move(renewed), {}, asker.id));
  const Configuration configuration = files_.adopted();
  SettingValues changes;
  if (name == kRequirepass && configuration.sets_only_password(kDefaultUserName)) {
    const acl::UserPointer user = ledger_.draft_now().users.at(kDefaultUserName.name);
    changes[kDefaultUserName] = configuration.with_own_password(user->text());
  }
  KeptSettings next = ledger_.without(ledger_.with_changes(changes, asker), name);
  if (name.kind != SettingKind::kOption || name.option() != nullptr)
    changes[name] =
        configuration.implies(name) ? std::nullopt : value_in(configuration.values, name);
  RETURN_IF_ERROR(ledger_.is_shared(name) ? sharing_.change(std::move(next), changes, asker.id)
                                          : ledger_.commit(std::move(next), changes, asker.id));
  return true;
}

// ---- Reloads

Result<ReloadReport> SettingsKeeper::reload(const SettingsAsker& asker) {
  const auto failure = [](Bytes why) {
    return Error{"ERR " + as_one_line(why) + ". Nothing was changed"};
  };
  Result<Configuration> newer = files_.read();
  if (!newer.ok()) return failure(newer.error());
  const Configuration adopted = files_.adopted();
  SettingsDraft draft = ledger_.draft_now();
  const SettingValues in_force = values_of(draft.options, draft.users);
  SettingValues edits = edits_to_apply(adopted, *newer, in_force, ledger_.values_under(*newer));
  // Unless it is written, keep-settings begins with the AOF without a restart, and then stays on.
  if (const SettingName keeps{SettingKind::kOption, "keep-settings"};
      !newer->entry(keeps) && !adopted.entry(keeps) && !draft.options.is_written(keeps.name))
    edits.erase(keeps);
  ReloadReport report = sort_edits(edits, in_force);
  if (newer->renames != adopted.renames) report.needs_restart.emplace_back("rename-command");

  SettingValues changes = edits;
  std::erase_if(changes,
                [&](const auto& edit) { return edit.second == value_in(in_force, edit.first); });
  leave_to_rules(draft.options, adopted, *newer, edits, changes, report);
  Status applied = draft.take(changes, server_.users.rule_context(draft.options));
  if (applied.ok()) applied = put_into_force(server_, changes, asker.id);
  if (!applied.ok()) {
    const std::string hint = report.needs_restart.empty() ? ""
                                                          : ". These change only at a restart: " +
                                                                names_for_log(report.needs_restart);
    return failure(cause_in_reply(applied.error()) + hint);
  }
  files_.adopt(*newer, edits);
  ledger_.follow_files();
  if (!keeps_) note_change({}, ledger_.draft_now().options);  // It may have turned the AOF on.
  for (const std::string& note : newer->notes) {
    if (std::ranges::count(adopted.notes, note) == 0) log::warning("config", "{}", note);
  }
  log::info("config", "CONFIG RELOAD has applied {}. A restart is needed for {}",
            names_for_log(report.applied), names_for_log(report.needs_restart));
  return report;
}

// ---- The main thread

// Warns if the loaded data were written under a newer settings version than settings.kept has.
// Outside a failover group, the data may come from an unrelated master, whose versions are not
// comparable. So only a master warns there, and only if its settings.kept has no version at all.
void SettingsKeeper::check_version_of_data() const {
  const std::optional<SettingsVersion> of_data = version_of_users_in(server_);
  const SettingsVersion own = ledger_.version();
  if (!of_data || *of_data <= own) return;
  if (server_.cluster.group == nullptr &&
      (own != SettingsVersion() || server_.replication.is_replica.load()))
    return;
  log::warning(
      "config",
      "the data were written under kept settings that this server lacks. So the configuration "
      "counts, and users that commands have deleted may be back{}",
      server_.cluster.group != nullptr ? ", until another member has sent its settings" : "");
}

// Recomputes the checksums of the settings that INFO shows, if an option or a user has changed.
// Users are immutable, so comparing their pointers is enough.
void SettingsKeeper::renew_digests() {
  constexpr int64_t kRenewMs = 1000;
  if (monotonic_clock_ms() < digested_ms_ + kRenewMs) return;
  digested_ms_ = monotonic_clock_ms();
  const uint64_t options = server_.options.version();
  acl::UserList users = server_.users.all();
  if (std::exchange(digested_options_, options) == options && users == digested_users_) return;
  digested_users_ = std::move(users);
  const OptionsReadGuard reads(server_.options);
  digests_.store(digests_of_settings(server_.options.current(), digested_users_));
}

void SettingsKeeper::tick() {
  if (server_.cluster.shows_slots()) renew_digests();
  notice_stall();
  const std::array<uint64_t, 4> inputs = {server_.settings.fingerprint.load(),
                                          server_.settings.kept.load(), server_.options.version(),
                                          server_.replica_set_records.changes()};
  if (inputs != noted_in_data_ && note_settings_in_data(false)) noted_in_data_ = inputs;
}

bool SettingsKeeper::note_settings_in_data(bool waits) {
  if (server_.replication.is_replica.load() || !server_.lifecycle.has_data()) return false;
  return write_settings_into_data(
      server_, [this] { return ledger_.kept(); }, waits);
}

void SettingsKeeper::warn_of_edits() const {
  if (server_.config_source.path.empty()) return;
  Result<Configuration> newer = files_.read();
  if (!newer.ok()) {
    return log::warning("config", "SIGHUP reloads nothing, and CONFIG RELOAD would fail: {}",
                        as_one_line(newer.error()));
  }
  std::vector<std::string> names;
  for (const auto& [name, value] : files_.adopted().edits_in(*newer)) names.push_back(name.shown());
  if (names.empty()) return;
  log::warning("config", "SIGHUP reloads nothing. Send CONFIG RELOAD to apply the edits of {}",
               names_for_log(names));
}

}  // namespace cobnut
