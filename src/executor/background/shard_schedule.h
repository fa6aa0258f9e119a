// Tracks which shards of a loop need a visit from its background work, without reading the shards.
//
//   a shard is visited                              how the schedule learns of it
//   after a thread has locked it                    the lock sets WorkFlag::kRoutine, once
//   when a key expires                              the last visit has noted the time
//   after a key has got an earlier deadline         the expiry wheel sets WorkFlag::kUrgent, once
//   again, if a task asks for that (shard_cron.h)   the task's result in the last visit
//   after a change outside of the shards            WorkWatch reports it (work_watch.h)
//
// A visit clears the flags and re-arms them while it holds the shard. So every later lock of the
// shard leads to another visit. Routine visits are rate-limited, which makes their cost
// independent of the number of shards. That limit does not delay expiry.
//
// Owner: the loop's thread. Cost: 64 bytes a shard.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>

#include "base/work_flag.h"
#include "shard/shard.h"

namespace cobnut {

class ShardVersions;

struct ScheduledShard {
  ScheduledShard(Shard* its_shard, std::atomic<bool>& has_new_work)
      : shard(its_shard), work_flag(has_new_work) {}

  Shard* const shard;
  WorkFlag work_flag;
  int64_t due_ms = INT64_MAX;  // Unix time before which no key of the shard expires
  bool is_chosen = false;
  bool only_expires = false;  // true if the coming visit only expires keys, and runs no ShardCron
  bool is_defragmenting = false;
  bool is_overdue = false;    // true if the last visit has left overdue work
  int64_t busy_since_ms = 0;  // monotonic time since which visits have found the shard busy, or 0
  // Stays alive while an upkeep job waits in the busy shard's queue, because that job owns it. This
  // keeps a second job from being queued.
  std::weak_ptr<int> queued;
};

class ShardSchedule {
 public:
  // Maximum rate of routine visits. A visit without work takes up to 4 us, so they use at most half
  // a percent of a core.
  static constexpr int64_t kRoutinePerSecond = 1280;

  explicit ShardSchedule(ShardVersions& versions) : versions_(versions) {}
  ~ShardSchedule();  // REQUIRES: no thread holds one of the shards
  void add(Shard* shard) { shards_.emplace_back(shard, has_new_work_); }
  bool empty() const { return shards_.empty(); }

  // Adds the shards that need a visit to the list of chosen shards. `now_ms` is monotonic.
  void choose(int64_t now_ms);
  size_t chosen() const { return chosen_.size(); }
  ScheduledShard& first_chosen() { return *chosen_.front(); }
  void pop_chosen();
  void push_chosen(ScheduledShard& scheduled, bool only_expires = false);
  // Re-arms the shard's flags, and notes when its next key expires.
  // REQUIRES: the shard is still held.
  void end_visit(ScheduledShard& scheduled);
  // Returns the earliest Unix time at which a key may expire in a shard that is not chosen.
  int64_t due_ms() const { return due_ms_; }

  // -- Functions that any thread may call
  bool has_new_work() const { return has_new_work_.load(); }
  void ask_for_tick() { has_new_work_.store(true); }
  void ask_for_all_shards() {
    wants_all_.store(true);
    ask_for_tick();
  }

 private:
  bool spend_credit();
  void choose_routine();
  void choose_due(int64_t unix_ms);

  ShardVersions& versions_;
  std::deque<ScheduledShard> shards_;
  std::deque<ScheduledShard*> chosen_;
  size_t next_routine_ = 0;  // index in shards_ at which routine visits continue
  int64_t credit_ = 0;       // remaining budget of routine visits, in thousandths of a visit
  int64_t credited_ms_ = 0;  // monotonic time at which credit_ was last refilled
  int64_t due_ms_ = INT64_MAX;
  std::atomic<bool> has_new_work_{true};
  std::atomic<bool> wants_all_{true};
};

}  // namespace cobnut
