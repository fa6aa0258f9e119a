// The time in which this server is the master of one complete log. Each term becomes a history.
// It tells how far the log is acknowledged (L1), and is all that the writer of the history knows of
// the server. Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "archive/format/objects.h"
#include "base/clock.h"
#include "base/mutex.h"
#include "persist/aof/writer/log_tail.h"

namespace cobnut {
struct Server;
namespace aof {
class AofManager;
class ChangeFeed;
}  // namespace aof
}  // namespace cobnut

namespace cobnut::archive {

// Whether this server is a master that may serve keys.
bool leads(const Server& server);

class LiveHistory {
 public:
  // The log had all that was acknowledged at `time`.
  struct Point {
    aof::LogEnd end;  // Its file is 0 before the first cut.
    Timestamp time{};
    std::string slots;
  };
  struct State {
    Point acknowledged;
    EndReason end_reason = EndReason::kOpen;
  };

  LiveHistory(Server& server, aof::AofManager& log);

  // Adds its name to the lineage in the data, and asks for the first cut (L4). REQUIRES: all shards
  // are held.
  void begin(aof::ChangeFeed& feed);
  State update();  // The main thread calls it too, since a transfer may take long.
  void end(EndReason end_reason);

  const std::string& name() const { return name_; }
  const std::string& shard() const { return shard_; }
  std::vector<std::string> ancestors() const;  // REQUIRES: there was a cut
  std::vector<SlotChange> slot_changes() const;
  aof::LogTail& tail() { return *tail_; }
  void ask_for_base();
  void ask_for_rewrite();
  bool is_synced(const aof::LogEnd& end);  // If not, it asks for a sync.

  // Another master uses the archive. This one must show that it still leads, even if idle (L5).
  void note_other_master(const std::string& server);
  bool take_other_master() { return has_other_master_.exchange(false); }

  void note_archived(const Point& point);
  std::optional<Point> archived() const;  // the newest restorable point
  bool has_archived_all() const;

 private:
  void advance() NEEDS(mutex_);

  Server& server_;
  aof::AofManager& log_;
  const uint64_t role_epoch_;
  const std::string name_, shard_;
  const std::shared_ptr<aof::LogTail> tail_ = std::make_shared<aof::LogTail>();
  std::atomic<bool> has_other_master_{false};

  mutable Mutex mutex_;
  std::vector<std::string> ancestors_ GUARDED_BY(mutex_);
  std::vector<SlotChange> slot_changes_ GUARDED_BY(mutex_);
  State state_ GUARDED_BY(mutex_);
  Point waiting_ GUARDED_BY(mutex_);  // for the synchronous replicas
  std::optional<Point> archived_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::archive
