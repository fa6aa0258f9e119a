// SettingsKeeper runs CONFIG RELOAD. With keep-settings on, it also saves what commands like CONFIG
// SET have changed, and runs those whose changes a group shares. It has its own thread, so no event
// loop waits for the disk or another server. With keep-settings off, that thread starts only with
// the first job.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "base/worker.h"
#include "settings/ledger.h"
#include "settings/sharing.h"

namespace cobnut {

struct ReloadReport {
  std::vector<std::string> applied, needs_restart;  // names of settings, as shown to the user
};

class SettingsKeeper {
 public:
  // An Edit changes a copy of the settings. It returns the names it has set, or an error reply.
  using Edit = std::function<Result<std::set<SettingName>>(SettingsDraft&)>;

  SettingsKeeper(Server& server, const CommandLine& line, Configuration configuration,
                 LedgerStart start);

  // -- main thread
  Status start();  // REQUIRES: the event loops are running.
  // Runs the queued jobs, and then stops the thread. A job that changes a setting fails during
  // shutdown. REQUIRES: the caller holds no shard lock.
  void stop();
  void warn_of_edits() const;
  // Warns if settings.kept is older than the loaded data. Changes of settings may then be lost.
  void check_version_of_data() const;
  void tick();  // Updates the records in the data and digests(), and notices a stalled save.

  // -- any thread
  bool keeps() const { return keeps_.load(); }
  uint64_t digests() const { return digests_.load(); }  // checksums of the settings, or 0
  ConfigFiles& files() { return files_; }
  const Ledger& ledger() const { return ledger_; }
  Status post(std::function<void()> job);
  // Call it after a command has put these settings into force. Returns true if they will be saved,
  // which SettingsState::saving then shows. A server begins to keep its settings with its AOF.
  bool note_change(const std::set<SettingName>& names, const Options& in_force);
  // On a master, writes the records of in_data.h. A busy shard is skipped unless `waits` is true,
  // which only the SettingsKeeper thread may pass. Returns true if the records are up to date.
  bool note_settings_in_data(bool waits);

  // -- Only a job passed to post() may call these. Each error is the text of an error reply.
  Status change(const Edit& edit, const SettingsAsker& asker);               // REQUIRES: keeps()
  Result<bool> forget(const SettingName& name, const SettingsAsker& asker);  // REQUIRES: keeps()
  Result<ReloadReport> reload(const SettingsAsker& asker);
  Sharing& sharing() { return sharing_; }

 private:
  Status start_thread_once() NEEDS(mutex_);
  void run();
  void save_changes();
  void show_saving();
  void notice_stall();
  void renew_digests();
  std::function<void()> take_job();
  Result<SettingValues> plan(const Edit& edit) const;
  bool are_shared_in_force(const SettingValues& changes) const;

  Server& server_;
  std::atomic<bool> keeps_;
  ConfigFiles files_;
  Ledger ledger_;
  Sharing sharing_;
  std::atomic<uint64_t> digests_{0};
  // The inputs of digests_, so that it is recomputed only after a change. Main thread only.
  uint64_t digested_options_ = 0;
  acl::UserList digested_users_;
  int64_t digested_ms_ = 0;  // monotonic time of the last check
  // The inputs of the records in the data when they were last up to date. Main thread only.
  std::array<uint64_t, 4> noted_in_data_{};

  Mutex mutex_;
  // What commands have changed, and the ledger lacks. Without keep-settings it has only options.
  std::set<SettingName> changed_ GUARDED_BY(mutex_);
  bool has_changes_ GUARDED_BY(mutex_) = false;
  int64_t pending_since_ms_ GUARDED_BY(mutex_) = 0;  // monotonic
  std::deque<std::function<void()>> jobs_ GUARDED_BY(mutex_);
  bool is_closed_ GUARDED_BY(mutex_) = false;
  Worker thread_;
};

}  // namespace cobnut
