// Admission decides whether this master may send a history to archive-url (L10). It keeps what this
// process has seen of the server's past. What a restart must know goes into the Standing.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "archive/owner/owner_watch.h"
#include "archive/writer/live_history.h"
#include "archive/writer/uploader.h"
#include "server_state/archive.h"

namespace cobnut::archive {

class Admission {
 public:
  Admission(Server& server, Standing& standing, std::string url)
      : server_(server), standing_(standing), url_(std::move(url)) {}

  // -- main thread
  // `is_snapshot` says that the data are from a backup or a restore. REQUIRES: they are loaded.
  void start(bool is_snapshot);
  void tick();

  // -- any thread
  void note_demotion() { was_replica_.store(true); }
  bool is_copy() const { return standing_.role_at(url_) == Role::kCopy; }
  StoreRights store_rights() const;
  std::string obstacle() const;  // Returns whom this master waits for, as a sentence, or nothing.

  // -- the archive's thread
  // Waits until the history may be sent. It returns false if the history ends before that, or if
  // this server is a copy. Meanwhile the history's files stay on the disk.
  Result<bool> await(LiveHistory& live, Bucket& whole, Health& health,
                     const Uploader::Pause& pause);

 private:
  Role role() const;
  Result<bool> watch_owner(LiveHistory& live, Bucket& whole, Health& health,
                           const Uploader::Pause& pause);
  bool awaits_origin() const;
  void begin_wait(const OwnerWatch& watch);
  void take_over(LiveHistory& live);
  void become_copy(const OwnerWatch& watch);

  Server& server_;
  Standing& standing_;
  const std::string url_;
  std::atomic<bool> is_snapshot_{false};
  std::atomic<bool> was_replica_{false};  // since it was last admitted
  std::atomic<bool> was_admitted_{false};
  // The data have never passed through an archive, and no look has told yet whose this one is.
  std::atomic<bool> is_unsure_{false};
  std::atomic<bool> waits_as_guest_{false};
  int64_t unsure_until_ms_ = 0;  // monotonic

  mutable Mutex mutex_;
  std::string obstacle_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::archive
