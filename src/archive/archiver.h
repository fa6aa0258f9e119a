// Archiver connects the archive to the server. The main thread begins a history whenever this
// server is a master that serves keys, and the archive's thread sends that history to the bucket.
// README.md defines the words and the rules.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "archive/owner/admission.h"
#include "archive/writer/history_writer.h"
#include "archive/writer/live_history.h"
#include "base/worker.h"
#include "config/options.h"
#include "server_state/archive.h"

namespace cobnut::archive {

class Archiver {
 public:
  Archiver(Server& server, Options options, aof::AofManager& log, aof::ChangeFeed& feed,
           Standing& standing);

  // -- main thread
  // Starts the archive's thread. REQUIRES: the data are loaded.
  Status start(bool is_snapshot);
  // Reads the options again, and begins a history if one is due. Call it ten times a second.
  void tick();
  // Ends the history after the last command. The rest of the log is sent while the server stops.
  void begin_stop();
  bool may_end() const;  // Whether end() would not wait for that rest.
  // Waits until that rest is sent, but at most 10 seconds, and then stops the archive's thread.
  // REQUIRES: the log's thread still runs.
  void end();

  // -- any thread. All but the first are those of Archive.
  const Options& options() const { return options_; }
  ArchiveStats stats() const;
  ArchiveTimeline timeline() const { return health_.timeline.read(); }
  StoreRights store_rights() const { return admission_.store_rights(); }
  void note_demotion();
  void prune_now() { is_pruning_ordered_.store(true); }

 private:
  std::shared_ptr<LiveHistory> live() const;
  std::string obstacle() const;  // Returns why no history can begin, or an empty text.
  void follow_keep(int64_t wanted_ms);
  void watch_master();
  void watch_inherited_tail(uint64_t min_free_bytes);
  void release_inherited_tail();
  void begin_history_if_due();
  bool is_exiting() const;
  void run();
  void close_history(LiveHistory& live, const Result<bool>& written);
  Result<bool> write_history(LiveHistory& live);

  Server& server_;
  aof::AofManager& log_;
  aof::ChangeFeed& feed_;
  const Options options_;  // These are the options that it has begun with.
  const std::unique_ptr<Bucket> bucket_;
  Schedule schedule_;
  Health health_;
  Admission admission_;
  // It holds the files that the last process may have left unsent, until a history takes it.
  std::shared_ptr<aof::LogTail> inherited_tail_;
  std::atomic<bool> is_pruning_ordered_{false};
  // A shorter archive-keep takes effect at this monotonic time. It is 0 if none waits.
  int64_t shorter_keep_due_ms_ = 0, shorter_keep_ms_ = 0;
  int64_t unarchived_since_ms_ = 0;  // This replica has followed a master without an archive.
  std::atomic<bool> has_unarchived_master_{false};
  // The archive has all that this master had acknowledged at this monotonic time.
  std::atomic<int64_t> complete_ms_{0};
  // After a failure, the next history waits for this monotonic time. Otherwise it is 0.
  std::atomic<int64_t> next_history_ms_{0};
  int64_t stop_by_ms_ = 0;  // At this monotonic time, end() gives up.

  mutable Mutex mutex_;
  // The main thread sets the present history. The archive's thread resets it when it is done.
  std::shared_ptr<LiveHistory> live_ GUARDED_BY(mutex_);
  Worker thread_;
};

}  // namespace cobnut::archive
