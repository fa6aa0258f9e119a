// Visits chosen keys of all shards, in slices that each need one shard. It visits a key that exists
// throughout exactly once (SlicedWalk). A command uses it through Task::for_each_key(). A thread
// without a client repeats these steps until is_done():
//
//   1. Lock shard(), and call run_slice(). It chooses the keys of one segment of the table, visits
//      them, and goes on to the next segment. It returns early if a value is cold.
//   2. Unlock the shard. Load take_reads(), and destroy them.
//
// The loaded values stay here, and no longer count against load_bytes_max(). So a scan may wait for
// anything without delaying the loads of others. Owner: one thread at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "executor/tasks/task_scheduler.h"
#include "executor/tier/read_ahead.h"
#include "keyspace/sliced_walk.h"
#include "shard/shard_map.h"

namespace cobnut {

struct ScannedKey {
  int db;
  const Key& key;
  const Entry& entry;  // A change of the keyspace invalidates it.
  int64_t now_ms;      // Unix time
};

class KeyScan {
 public:
  // What happens if a cold value cannot be read.
  enum class OnFault : uint8_t {
    kEvictOrFail,  // as UnreadableValue decides. REQUIRES: changes are recorded (I19)
    kFail,
    kFailWithoutName,  // for a client that may not know the key
  };

  struct Plan {
    // -- which keys
    int first_db = 0, end_db = 1;
    SlicedWalk::Expired expired = SlicedWalk::Expired::kSkipped;
    std::optional<Type> type = {};
    std::optional<std::vector<Position>> positions =
        {};  // Only these, in first_db. They are sorted.
    // It must not change the keyspace. The key may change before its visit.
    std::function<bool(int db, Bytes key, const Entry&)> chooses = {};
    bool restarts_after_swap = false;  // After SWAPDB it begins its shard again.

    // -- cold values. A visit gets the stub of one that it does not need.
    std::function<bool(const Entry&)> needs_value = [](const Entry&) { return true; };
    bool reads_ahead = true;  // False: it reads with the shard locked.
    OnFault on_fault = OnFault::kEvictOrFail;

    int64_t slice_us = TaskScheduler::kSliceUs;
    std::function<void(Shard&)> before_shard = {};
    std::function<void()> after_key = {};  // also if the key has gone before its visit
  };

  enum class Next : uint8_t {
    kKey,
    kSlice,  // This slice ends.
    kRetry,  // This slice ends, and the next one visits the same key.
    kStop,   // The scan is done.
  };
  using Visit = std::function<Next(const ScannedKey&)>;  // It may change the keyspace.

  KeyScan(const ShardMap& shards, Plan plan) : shards_(shards), plan_(std::move(plan)) {}

  size_t shard() const { return shard_; }  // the first one that is not complete
  bool is_done() const { return is_stopped_ || shard_ == shards_.size(); }
  // The error is a reply, and says that a cold value cannot be read. The next slice tries that key
  // again. REQUIRES: !is_done(), and shard() is locked exclusively.
  Status run_slice(const Visit& visit);
  ReadAhead take_reads() { return std::exchange(reads_, {}); }

 private:
  void begin_shard(Shard& shard);
  bool choose_keys(const Keyspace& keyspace);
  Result<Next> visit_next(Keyspace& keyspace, const Visit& visit);
  void pop_key();
  bool has_type(const Entry* entry) const;
  bool is_loaded(const Entry& stub) const;
  void read_ahead(const Keyspace& keyspace);

  const ShardMap& shards_;
  const Plan plan_;
  size_t shard_ = 0;
  bool is_stopped_ = false;
  std::optional<SlicedWalk> walk_;  // empty until the first slice of shard_
  size_t next_position_ = 0;
  std::vector<std::string> chosen_;  // The last one is visited next.
  ReadAhead reads_;
  std::vector<std::shared_ptr<tier::ValueLoad>> loaded_;
  bool has_read_ahead_ = false;  // for the next key
};

}  // namespace cobnut
