// Which shards of a loop need a visit of its background work. It reads no shard to find that out.
//
//   a shard is visited                              who says so
//   after a thread has held it                      its lock raises a routine flag, once
//   when a key expires                              the last visit has noted the time
//   after a key has got an earlier deadline         its wheel raises an urgent flag, once
//   again, if a task asks for that (shard_cron.h)   the last visit
//   after a change outside of the shards            WorkWatch (work_watch.h)
//
// A visit clears the flags and hands them out again while it holds the shard. So each later holder
// is followed by another visit. Routine visits have a limited rate, which makes their cost
// independent of the number of shards. Expiry does not wait for them.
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
  int64_t due_ms = INT64_MAX;  // Unix: no key expires before
  bool is_chosen = false;
  bool only_expires = false;  // in the visit that it is chosen for
  bool is_defragmenting = false;
  int64_t busy_since_ms = 0;  // monotonic; 0: the last visit has locked it
  // A job owns this while it waits in the queue of the busy shard, so that there is only one.
  std::weak_ptr<int> queued;
};

class ShardSchedule {
 public:
  // A visit without work takes up to 4 us, so these take at most half a percent of a core.
  static constexpr int64_t kRoutinePerSecond = 1280;

  explicit ShardSchedule(ShardVersions& versions) : versions_(versions) {}
  ~ShardSchedule();  // REQUIRES: no thread holds one of the shards
  void add(Shard* shard) { shards_.emplace_back(shard, has_new_work_); }
  bool empty() const { return shards_.empty(); }

  void choose(int64_t now_ms);  // adds the shards that need a visit. `now_ms` is monotonic
  size_t chosen() const { return chosen_.size(); }
  ScheduledShard& take_chosen();
  void push_chosen(ScheduledShard& scheduled, bool only_expires = false);
  void end_visit(ScheduledShard& scheduled);  // REQUIRES: the shard is still held
  int64_t due_ms() const { return due_ms_; }  // Unix: the earliest of the shards not chosen

  // -- any thread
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
  size_t next_routine_ = 0;  // the index in shards_ at which the credit ran out
  int64_t credit_ = 0;       // in thousandths of a routine visit
  int64_t credited_ms_ = 0;  // monotonic
  int64_t due_ms_ = INT64_MAX;
  std::atomic<bool> has_new_work_{true};
  std::atomic<bool> wants_all_{true};
};

}  // namespace cobnut
