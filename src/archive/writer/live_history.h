// LiveHistory is the server's side of one history. It lasts as long as this server is the master
// and its log holds all keys without a break. It follows how far the log is acknowledged, since
// only those bytes may be sent (L1), and it notices when the history ends. Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "archive/writer/history_source.h"
#include "base/mutex.h"

namespace cobnut {
struct Server;
namespace aof {
class AofManager;
class ChangeFeed;
}  // namespace aof
}  // namespace cobnut

namespace cobnut::archive {

// Returns whether this server is a master that may serve keys. Only such a server begins a history.
bool leads(const Server& server);
bool follows_master(const Server& server);  // It is a replica, and its link is up.

class LiveHistory final : public HistorySource {
 public:
  LiveHistory(Server& server, aof::AofManager& log, std::shared_ptr<aof::LogTail> tail);

  // Adds the history's name to the list of ancestors that the data carry (L4), and asks for the
  // first base. If the server cannot archive any more, it ends the history instead.
  // REQUIRES: all shards are held.
  void begin(aof::ChangeFeed& feed);
  bool has_begun() const;
  std::string slots() const;  // The master has these now.
  void note_takeover() { is_takeover_.store(true); }
  // The pruner reports that `server` has begun a later history in this archive. If this master
  // still leads, the writer must show that in a manifest, even if no key changes (L5).
  void note_other_master(const std::string& server);
  // Returns the newest point that the archive can restore. There is none before the first base.
  std::optional<Point> archived() const;

  // -- HistorySource
  const std::string& name() const override { return name_; }
  const std::string& shard() const override { return shard_; }
  std::vector<std::string> ancestors() const override;
  std::vector<SlotChange> slot_changes() const override;
  std::vector<MovingSpan> moving_spans() const override;
  bool is_takeover() const override { return is_takeover_.load(); }
  Progress update() override;  // The main thread calls it too, since a transfer may take long.
  bool serves() const override;
  void end(EndReason end_reason) override;
  aof::LogTail& tail() override { return *tail_; }
  void ask_for_base() override;
  void ask_for_rewrite() override;
  bool is_synced(const aof::LogEnd& end) override;
  void note_archived(const Point& point) override;
  bool has_archived_all() const override;
  bool take_other_master() override { return has_other_master_.exchange(false); }

 private:
  std::optional<EndReason> reason_not_to_begin();
  void advance() NEEDS(mutex_);
  void sample_slots(const Point& now) NEEDS(mutex_);
  void acknowledge(Point now) NEEDS(mutex_);

  Server& server_;
  aof::AofManager& log_;
  const uint64_t role_epoch_;  // The history ends when the server's epoch differs from this one.
  const std::string name_, shard_;
  const std::shared_ptr<aof::LogTail> tail_;
  std::atomic<bool> has_other_master_{false}, is_takeover_{false};

  mutable Mutex mutex_;
  // Whether begin() has written this history's name, and those of its ancestors, to the log.
  bool is_named_in_data_ GUARDED_BY(mutex_) = false;
  std::vector<std::string> ancestors_ GUARDED_BY(mutex_);
  std::vector<SlotChange> slot_changes_ GUARDED_BY(mutex_);
  std::vector<MovingSpan> moving_spans_ GUARDED_BY(mutex_);
  int64_t sampled_ms_ GUARDED_BY(mutex_) = 0;  // The slots were last looked at then.
  Progress progress_ GUARDED_BY(mutex_);
  Point waiting_ GUARDED_BY(mutex_);  // This point may still wait for the synchronous replicas.
  std::optional<Point> archived_ GUARDED_BY(mutex_);
  std::string named_master_ GUARDED_BY(mutex_);  // The log has told of this other master.
};

}  // namespace cobnut::archive
