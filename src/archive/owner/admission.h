// Admission decides whether this master may upload its AOF stream to the archive at archive-url.
// Only one server, the archive's owner, may upload. Another server must first see that the owner is
// gone (L10). The class Standing stores the decision across restarts.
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
  // Call it after the dataset is loaded. `is_snapshot` says that it came from a backup or restore.
  void start(bool is_snapshot);
  void tick();

  // -- any thread
  void note_demotion() { was_replica_.store(true); }
  bool is_copy() const { return standing_.role_at(url_) == Role::kCopy; }
  StoreRights store_rights() const;
  // Returns a message that names the archive's owner while this master waits for it, or else "".
  std::string obstacle() const;

  // -- the archive's thread
  // Waits until this master may upload its AOF stream (`live`) to the archive, and returns true.
  // The AOF files stay on disk meanwhile. Returns false if the stream ends first, or if the archive
  // belongs to another server.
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
  // whether this server has been a replica since await() last allowed it to upload
  std::atomic<bool> was_replica_{false};
  std::atomic<bool> was_admitted_{false};
  // True while the archive's owner is unknown. start() sets it if the data came from a backup or
  // were never archived. It is cleared once the bucket is read, or after a timeout.
  std::atomic<bool> is_unsure_{false};
  std::atomic<bool> waits_as_guest_{false};
  int64_t unsure_until_ms_ = 0;  // the monotonic time at which is_unsure_ times out

  mutable Mutex mutex_;
  std::string obstacle_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::archive
