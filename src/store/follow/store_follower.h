// Keeps one map within max-stale of its store, on a thread of its own. src/store/FOLLOW.md has the
// rules.
//
// Each round reads the store's stream of changes, and drops the keys that are reported or
// scheduled. Only then does it extend the time until which the map may be served
// (server_state/freshness.h). If that time runs out, or any row may have changed, it resets the
// map: no key is trusted any more.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <vector>

#include "store/follow/change_stream.h"
#include "store/follow/drop_schedule.h"
#include "store/store_context.h"

namespace cobnut::store {

// The keys that the follower is about to drop. They are sorted by shard, so that it locks each
// shard once for many of them. Owner: the follower's thread.
class PendingDrops {
 public:
  void add(Bytes key, bool is_due = false);  // Even a mirror drops a key that is due (F5).
  size_t size() const { return keys_.size(); }
  bool empty() const { return keys_.empty(); }
  void clear();
  // Drops the keys, or marks them in a mirror (F1, F11). Some stay pending if the role has ended,
  // or while writes are paused.
  void carry_out(StoreContext& context, uint64_t role_epoch);

 private:
  static constexpr size_t kSliceKeys = 256;  // Dropping so many holds a shard for about 100 us.

  struct Pending {
    Position position;
    size_t begin, size;  // where the key's name is in names_
    bool is_due;
  };
  void drop_slice(Store& store, Shard& shard, MapNumber map, size_t first);

  std::string names_;
  std::vector<Pending> keys_;
};

class StoreFollower {
 public:
  explicit StoreFollower(StoreContext& context)
      : context_(context), server_(context.server), store_(context.store) {}
  ~StoreFollower();
  StoreFollower(const StoreFollower&) = delete;
  StoreFollower& operator=(const StoreFollower&) = delete;

  Status prepare();  // Call it before run().
  void run();        // Runs rounds until the store stops.

  // -- Any thread may call these.
  void wake() const;
  // For MAP.SYNC: returns a signal that fires when memory shows all commits from before this call.
  SignalPointer sync();
  // Notes that a load of the key begins, or that the application has written it. Without a stream,
  // the key is then scheduled to go within max-stale (F5). REQUIRES: its shard is held.
  void note_arrival(Bytes key);
  // Makes the next round treat the key as if the store had reported it (F6).
  void note_outdated(Bytes key);
  FollowStats stats() const;

 private:
  static constexpr int64_t kNone = DropSchedule::kNone;

  // Reported keys that a mirror has yet to load. Until then memory is no fresher than `as_of_ms`.
  struct Reloads {
    uint64_t marked = 0;  // They are loaded when Mirror::settled() reaches this number.
    int64_t as_of_ms = 0;
    std::vector<SignalPointer> syncs = {};  // These MAP.SYNC calls wait for the loads.
  };

  // A MAP.SYNC whose reports a mirror has settled. It came before `as_of_ms`.
  struct MirrorSync {
    SignalPointer synced;
    int64_t as_of_ms = 0;
  };

  bool round();
  bool awaits_mirror() const;
  void sleep(bool is_stalled);

  bool awaits_first_stream();
  void tend_stream();
  void read_stream();
  void note_change(Bytes row_key, int64_t now_ms);
  void send_ping(int64_t now_ms);
  void end_stream(const std::string& cause);

  bool drop_keys();
  void extend_freshness();
  std::vector<SignalPointer> take_finished_syncs();
  int64_t compared_ms() const;
  void finish_mirror_syncs(std::vector<SignalPointer> settled);

  void look_for_reset();
  void want_reset(Bytes cause, bool is_repeated = true);
  bool try_reset(bool leads);
  bool warn_clients();
  bool drop_written_keys();
  bool reset();

  StoreContext& context_;
  Server& server_;
  Store& store_;
  const Bytes prefix_ = prefix_of_map(store_.name);
  int wake_fd_ = -1;  // This eventfd wakes the thread from poll().

  // -- Any thread may use these fields.
  // Whether the last reset had no stream. Each key that arrives is then scheduled to go (F5).
  std::atomic<bool> expires_keys_{false};
  std::atomic<int64_t> shown_as_of_ms_{kNone};  // how fresh the map is, for the statistics
  Counter invalidations_, resets_;
  mutable Mutex mutex_;
  DropSchedule schedule_ GUARDED_BY(mutex_);
  std::set<std::string> outdated_ GUARDED_BY(mutex_);  // the keys from note_outdated()
  // The MAP.SYNC calls that have come since the last PING to the store wait for this signal.
  SignalPointer next_sync_ GUARDED_BY(mutex_);
  std::string last_reset_ GUARDED_BY(mutex_), stream_error_ GUARDED_BY(mutex_);

  // -- The remaining fields belong to the follower's thread. Times are monotonic.
  ChangeStream stream_{context_.program};
  PendingDrops drops_;
  std::deque<Reloads> reloads_;  // It has at most one element for each PONG within max-stale.
  std::vector<MirrorSync> mirror_syncs_;
  int64_t reset_ms_ = 0;  // when the last reset ended
  std::string reported_key_;
  uint64_t role_epoch_ = UINT64_MAX;
  int64_t max_stale_ms_ = 0;
  int64_t next_open_ms_ = 0, next_ping_ms_ = 0, pinged_ms_ = 0;
  int64_t first_stream_by_ms_ = kNone;  // A role waits for its first stream until then.
  std::vector<SignalPointer> syncs_;    // These MAP.SYNC calls wait for the next PONG.
  bool has_pong_ = false;       // A PONG has come, and counts once the drops before it are done.
  int64_t confirmed_ms_ = 0;    // The store has reported all commits from before this time.
  Bytes reset_cause_;           // why a reset is due, or empty. The map is not served meanwhile.
  bool repeats_reset_ = false;  // whether that reset may have to be repeated after max-stale (F9)
  int64_t repeated_reset_ms_ = kNone;  // when the reset ended that is still to be repeated
  bool has_warned_ = false;            // whether clients were warned since the map was last served
};

}  // namespace cobnut::store
