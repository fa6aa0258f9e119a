// Runs an Archiver while the options name an archive. CONFIG RELOAD may change them: the old
// Archiver then sends the rest of its history, before a new one begins. It also runs the
// OriginWatch of restored data, which needs no archive-url.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "archive/archiver.h"
#include "archive/owner/origin_watch.h"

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
  ArchiveStats stats() const override;
  ArchiveTimeline timeline() const override;
  void note_demotion() override;
  Status decide(bool is_successor, Effects* effects) override;
  Status prune_now() override;

 private:
  std::shared_ptr<Archiver> archiver() const;
  void replace_archiver();
  void follow_options();
  void watch_origin();
  void publish_store_rights();
  void mark_copy();

  Server& server_;
  aof::AofManager& log_;
  aof::ChangeFeed& feed_;
  Standing standing_;
  std::unique_ptr<OriginWatch> origin_watch_;
  uint64_t watched_role_epoch_ = 0;  // The watch has begun in this one.
  bool is_started_ = false;
  uint64_t options_version_ = 0;  // that tick() has last compared
  bool is_retiring_ = false;      // The present Archiver has other options, and is stopping.
  // mark_copy() has last written this text, while `dir` had this value.
  std::optional<std::string> marked_text_;
  std::string marked_dir_;
  mutable Mutex mutex_;
  std::shared_ptr<Archiver> archiver_ GUARDED_BY(mutex_);  // nullptr without archive-url
};

}  // namespace cobnut::archive
