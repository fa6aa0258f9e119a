// Keeps one map within max-stale of its store, on a thread of its own. src/store/FOLLOW.md has the
// rules.
//
// Each round reads the stream, drops the keys that are reported or scheduled, and only then extends
// the map's Freshness. If that runs out, or any row may have changed, it resets the map.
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
  void add(Bytes key);
  size_t size() const { return keys_.size(); }
  bool empty() const { return keys_.empty(); }
  void clear();
  // Drops them (F1). Some stay pending if the role has ended, or while writes are paused.
  void carry_out(StoreContext& context, uint64_t role_epoch);

 private:
  static constexpr size_t kSliceKeys = 256;  // dropped under one lock, in about 100 us

  struct Pending {
    Position position;
    size_t begin, size;  // in names_
  };
  void drop_slice(const Store& store, Shard& shard, MapNumber map, size_t first);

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

  Status prepare();  // before run()
  void run();        // rounds, until the store stops

  // -- any thread
  void wake() const;
  SignalPointer sync();  // see Store::sync()
  // A load of the key begins, or the application has written it (F5). REQUIRES: its shard is held.
  void note_arrival(Bytes key);
  void note_outdated(Bytes key);  // see Store::note_outdated()
  FollowStats stats() const;

 private:
  static constexpr int64_t kNone = DropSchedule::kNone;

  // Reported keys that a mirror has yet to load. Until then memory is no fresher than `as_of_ms`.
  struct Reloads {
    uint64_t marked = 0;  // as Mirror::marked()
    int64_t as_of_ms = 0;
    std::vector<SignalPointer> syncs = {};
  };

  bool round();
  bool awaits_mirror() const;
  void sleep(bool is_stalled);

  void tend_stream();
  void read_stream();
  void note_change(Bytes row_key, int64_t now_ms);
  void send_ping(int64_t now_ms);
  void end_stream(const std::string& cause);

  bool drop_keys();
  void extend_freshness();
  std::vector<SignalPointer> take_finished_syncs();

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
  int wake_fd_ = -1;  // an eventfd

  // any thread
  // F5: the last reset had no stream, so each key that arrives is scheduled to go.
  std::atomic<bool> expires_keys_{false};
  std::atomic<int64_t> shown_as_of_ms_{kNone};
  Counter invalidations_, resets_;
  mutable Mutex mutex_;
  DropSchedule schedule_ GUARDED_BY(mutex_);
  std::set<std::string> outdated_ GUARDED_BY(mutex_);  // each has had an outbox entry
  SignalPointer next_sync_ GUARDED_BY(mutex_);         // it waits for the next PING
  std::string last_reset_ GUARDED_BY(mutex_), stream_error_ GUARDED_BY(mutex_);

  // the follower's thread; times are monotonic
  ChangeStream stream_{context_.program};
  PendingDrops drops_;
  std::deque<Reloads> reloads_;  // at most one for each PONG within max-stale
  std::string reported_key_;
  uint64_t role_epoch_ = UINT64_MAX;
  int64_t max_stale_ms_ = 0;
  int64_t next_open_ms_ = 0, next_ping_ms_ = 0, pinged_ms_ = 0;
  std::vector<SignalPointer> syncs_;  // they wait for the PONG
  bool has_pong_ = false;             // it counts when the drops before it are done
  int64_t confirmed_ms_ = 0;          // no report of an earlier commit is outstanding
  Bytes reset_cause_;                 // empty: no reset is due. Else the gate is shut
  bool repeats_reset_ = false;
  int64_t repeated_reset_ms_ = kNone;  // the end of the reset that is to be repeated
  bool has_warned_ = false;            // since the gate was last open
};

}  // namespace cobnut::store
