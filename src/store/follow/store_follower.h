// Keeps the cached keys of one map at most max-stale behind the database, on a thread of its own.
// src/store/FOLLOW.md has the rules.
//
// The thread reads which rows have changed, drops their keys, and then extends the deadline until
// which the map may be served (server_state/freshness.h). If the deadline passes, or changes may
// have been missed, it invalidates all keys of the map. The code calls that a "reset".
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <vector>

#include "base/descriptor.h"
#include "store/follow/change_stream.h"
#include "store/follow/drop_schedule.h"
#include "store/store_context.h"

namespace cobnut::store {

// Cached keys that are about to be removed because their rows may have changed. They are removed in
// shard order, so that one lock serves many keys. Only StoreFollower's thread uses this class.
class PendingDrops {
 public:
  // Adds a key to drop. Set `is_due` if the key has reached its deadline in DropSchedule (F5). Such
  // a key is removed even from a mirror (a map that keeps a whole table), which reloads other keys.
  void add(Bytes key, bool is_due = false);
  size_t size() const { return keys_.size(); }
  bool empty() const { return keys_.empty(); }
  void clear();
  // Removes the keys from memory (F1). A map that keeps a whole table reloads them instead (F11).
  // If the node's role has changed or writes are paused, the remaining keys stay in this list.
  void carry_out(StoreContext& context, uint64_t role_epoch);

 private:
  // Dropping this many keys holds a shard's lock for about 100 us.
  static constexpr size_t kSliceKeys = 256;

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

  Status prepare();  // Call it before run().
  void run();        // Processes the store's changes until the store stops.

  // -- Any thread may call these.
  void wake() const;
  // For MAP.SYNC: returns a signal that fires once the map reflects all earlier database commits.
  SignalPointer sync();
  // Call it when a key is about to be loaded or was set by a client. If the change stream is down,
  // the key is scheduled to be dropped within max-stale (F5). REQUIRES: the key's shard is locked.
  void note_arrival(Bytes key);
  // Invalidates the key asynchronously, as if the database had reported a change of its row (F6).
  void note_outdated(Bytes key);
  FollowStats stats() const;

 private:
  static constexpr int64_t kNone = DropSchedule::kNone;

  // A group of changed keys that are queued to be reloaded from the database. Until they are, the
  // map counts as up to date only as of `as_of_ms`.
  struct Reloads {
    // The group is loaded once this many keys have left the reload queue (MirrorProgress::settled).
    uint64_t marked = 0;
    int64_t as_of_ms = 0;
    std::vector<SignalPointer> syncs = {};  // These MAP.SYNC calls wait for the loads.
  };

  // A waiting MAP.SYNC call on a mirror (a map that keeps a whole table). After the reply, queries
  // must see all database commits from before `as_of_ms`.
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
  bool drop_written_keys();
  bool reset();

  StoreContext& context_;
  Server& server_;
  Store& store_;
  const Bytes prefix_ = prefix_of_map(store_.name);
  Descriptor wake_fd_;  // This eventfd wakes the thread from poll().

  // -- Any thread may use these fields.
  // True if the change stream was down when all keys were last invalidated. Changes then go
  // unnoticed, so each key that is loaded or set is scheduled to be dropped within max-stale (F5).
  std::atomic<bool> expires_keys_{false};
  // for stats(): the time as of which the map is up to date
  std::atomic<int64_t> shown_as_of_ms_{kNone};
  Counter invalidations_, resets_;
  mutable Mutex mutex_;
  DropSchedule schedule_ GUARDED_BY(mutex_);
  std::set<std::string> outdated_ GUARDED_BY(mutex_);  // the keys from note_outdated()
  // New MAP.SYNC calls share this signal. The next PING to the store moves it to syncs_.
  SignalPointer next_sync_ GUARDED_BY(mutex_);
  std::string last_reset_ GUARDED_BY(mutex_), stream_error_ GUARDED_BY(mutex_);

  // -- The remaining fields belong to the follower's thread. Times are monotonic.
  ChangeStream stream_{context_.program};
  PendingDrops drops_;
  std::deque<Reloads> reloads_;  // oldest first; at most one for each PING of the last max-stale
  std::vector<MirrorSync> mirror_syncs_;
  int64_t reset_ms_ = 0;  // when all keys were last invalidated
  std::string reported_key_;
  uint64_t role_epoch_ = UINT64_MAX;
  int64_t max_stale_ms_ = 0;
  int64_t next_open_ms_ = 0, next_ping_ms_ = 0, pinged_ms_ = 0;
  // A new master waits until this time for its change stream to open. See awaits_first_stream().
  int64_t first_stream_by_ms_ = kNone;
  std::vector<SignalPointer> syncs_;  // MAP.SYNC calls that wait for the store to answer a PING
  // Whether a PONG has come that extend_freshness() has yet to use. A PONG means that the store has
  // reported all commits from before the PING.
  bool has_pong_ = false;
  int64_t confirmed_ms_ = 0;  // The store has reported all commits from before this time.
  Bytes reset_cause_;         // why all keys must be invalidated, or empty if they need not be
  // Whether the pending invalidation of all keys must be repeated after max-stale. A client may
  // read a row just before it changes, and SET the old value after the first invalidation (F9).
  bool repeats_reset_ = false;
  // The time of the last invalidation of all keys, if it must be repeated max-stale later (F9).
  // Otherwise kNone.
  int64_t repeated_reset_ms_ = kNone;
  // whether WATCHes and client-side caches were already invalidated since the map became stale
  bool has_warned_ = false;
};

}  // namespace cobnut::store
