// SettingsKeeper reloads the configuration, and makes each change that keep-settings keeps. Its
// thread does one job after the other, so no loop waits for the disk or for another member. The
// thread begins with the first job, or at the start with keep-settings.
#pragma once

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
  std::vector<std::string> applied, needs_restart;  // SettingName::shown()
};

class SettingsKeeper {
 public:
  // Changes the draft, and returns the settings that it has set. An error is a reply's text.
  using Edit = std::function<Result<std::set<SettingName>>(SettingsDraft&)>;

  SettingsKeeper(Server& server, const CommandLine& line, Configuration configuration,
                 LedgerStart start);

  // -- main thread
  Status start();  // REQUIRES: the loops run.
  void stop();     // It runs the queued jobs, which fail by then. REQUIRES: no shard is held.
  void warn_of_edits() const;
  // Warns if the loaded data were written under kept settings that this server lacks.
  void check_version_of_data() const;
  void tick();  // It notes the version in the data, and renews the digests of a cluster's node.

  // -- any thread
  bool keeps() const { return keeps_; }
  uint64_t digests() const { return digests_.load(); }  // digests.h; 0 outside of a cluster
  ConfigFiles& files() { return files_; }
  const Ledger& ledger() const { return ledger_; }
  Status post(std::function<void()> job);
  // A master writes the version of its settings into its data. Only a job `waits` for the shard.
  void note_version_in_data(bool waits);

  // -- jobs. Each error is the text of a reply.
  Status change(const Edit& edit, const SettingsAsker& asker);               // REQUIRES: keeps()
  Result<bool> forget(const SettingName& name, const SettingsAsker& asker);  // REQUIRES: keeps()
  Result<ReloadReport> reload(const SettingsAsker& asker);
  Sharing& sharing() { return sharing_; }

 private:
  Status start_thread_once() NEEDS(mutex_);
  void run();
  void renew_digests();
  std::function<void()> take_job();
  Result<SettingValues> plan(const Edit& edit) const;
  bool shares_some(const SettingValues& changes) const;
  bool are_shared_in_force(const SettingValues& changes) const;

  Server& server_;
  const bool keeps_;
  ConfigFiles files_;
  Ledger ledger_;
  Sharing sharing_;
  std::atomic<uint64_t> digests_{0};
  // The main thread has computed them of these, at this monotonic time.
  uint64_t digested_options_ = 0;
  acl::UserList digested_users_;
  int64_t digested_ms_ = 0;

  Mutex mutex_;
  std::deque<std::function<void()>> jobs_ GUARDED_BY(mutex_);
  bool has_thread_ GUARDED_BY(mutex_) = false, is_closed_ GUARDED_BY(mutex_) = false;
  Worker thread_;
};

}  // namespace cobnut
