// The archive as the server sees it. The main thread begins a term whenever this server leads, and
// the archive's thread writes it as a history. README.md has the rules.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "archive/writer/history_writer.h"
#include "archive/writer/live_history.h"
#include "base/worker.h"
#include "config/options.h"
#include "server_state/archive.h"

namespace cobnut::archive {

class Archiver final : public Archive {
 public:
  Archiver(Server& server, aof::AofManager& log, aof::ChangeFeed& feed);

  // -- main thread
  Status start();  // when the data are loaded
  void tick();     // ten times a second
  // After the last command. The rest of the log is sent while the server stops.
  void begin_stop();
  void end();  // It waits until that is done, or its time is over. REQUIRES: the log's thread runs.

  // -- Archive
  ArchiveStats stats() const override;
  void note_demotion() override;

 private:
  std::shared_ptr<LiveHistory> live() const;
  std::string obstacle() const;
  void begin_history_if_due();
  void run();
  Status write_history(LiveHistory& live);

  Server& server_;
  aof::AofManager& log_;
  aof::ChangeFeed& feed_;
  const Options options_;  // as at the start
  const std::unique_ptr<Bucket> bucket_;
  Schedule schedule_;
  Health health_;
  // Monotonic times. The archive has all that this master had acknowledged at the first.
  std::atomic<int64_t> complete_ms_{0}, next_history_ms_{0};
  int64_t stop_by_ms_ = 0;

  mutable Mutex mutex_;
  std::shared_ptr<LiveHistory> live_
      GUARDED_BY(mutex_);  // The main thread sets it, and ours resets it.
  Worker thread_;
};

}  // namespace cobnut::archive
