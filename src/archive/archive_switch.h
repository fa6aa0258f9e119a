// Runs an Archiver while the options name an archive. CONFIG RELOAD may change them: the old
// Archiver then sends the rest of its history, before a new one begins.
#pragma once

#include <memory>
#include <optional>

#include "archive/archiver.h"

namespace cobnut::archive {

class ArchiveSwitch final : public Archive {
 public:
  ArchiveSwitch(Server& server, aof::AofManager& log, aof::ChangeFeed& feed);

  // -- main thread. These are Archiver's functions.
  Status start();
  void tick();
  void begin_stop();
  void end();

  // -- Archive
  std::optional<ArchiveStats> stats() const override;
  void note_demotion() override;

 private:
  std::shared_ptr<Archiver> archiver() const;
  void replace_archiver();

  Server& server_;
  aof::AofManager& log_;
  aof::ChangeFeed& feed_;
  uint64_t options_version_ = 0;  // that tick() has last compared
  bool is_retiring_ = false;      // The present Archiver has other options, and is stopping.
  mutable Mutex mutex_;
  std::shared_ptr<Archiver> archiver_ GUARDED_BY(mutex_);  // nullptr without archive-url
};

}  // namespace cobnut::archive
