// Visits selected keys of all shards, in slices that each lock one shard. A key that exists during
// the whole scan is visited exactly once (SlicedWalk). A command uses it through
// Task::for_each_key(). A thread without a client repeats these steps until is_done():
//
//   1. Lock shard(), and call run_slice(). It chooses the keys of one segment of the table, visits
//      them, and goes on to the next segment. It returns early if a value is cold.
//   2. Unlock the shard. Call take_reads(), load() the result, and destroy it.
//
// The scan keeps the loaded values, and they no longer count against load_bytes_max(). So a scan
// may wait for anything without delaying other loads. Owner: one thread at a time.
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
  const Entry& entry;  // valid only until the keyspace changes
  int64_t now_ms;      // Unix time
};

class KeyScan {
 public:
  // What happens if a cold value cannot be read.
  enum class OnFault : uint8_t {
    // Evicts the key or fails, as UnreadableValue decides. REQUIRES: changes are recorded (I19).
    kEvictOrFail,
    kFail,
    kFailWithoutName,  // fails without naming the key, for a client that may not know it
  };

  struct Plan {
    // -- Which keys are visited
    int first_db = 0, end_db = 1;
    std::optional<size_t> only_shard = {};  // If it is set, the scan leaves out all other shards.
    SlicedWalk::Expired expired = SlicedWalk::Expired::kSkipped;
    std::optional<Type> type = {};
    // If it is set, only the keys at these positions in first_db are visited. The positions must be
    // sorted.
    std::optional<std::vector<Position>> positions = {};
    // A filter that returns true for the keys to visit. It must not change the keyspace. A key may
    // change between this call and its visit.
    std::function<bool(int db, Bytes key, const Entry&)> chooses = {};
    bool restarts_after_swap = false;  // true to scan the current shard again after SWAPDB

    // -- Cold values. If needs_value returns false for one, the visit gets only its stub.
    std::function<bool(const Entry&)> needs_value = [](const Entry&) { return true; };
    bool reads_ahead = true;  // false to read cold values from disk while the shard is locked
    OnFault on_fault = OnFault::kEvictOrFail;

    int64_t slice_us = TaskScheduler::kSliceUs;
    std::function<void(Shard&)> before_shard = {};
    // Called after each chosen key, even one that was removed before its visit.
    std::function<void()> after_key = {};
  };

  enum class Next : uint8_t {
    kKey,
    kSlice,  // This slice ends.
    kRetry,  // This slice ends, and the next one visits the same key.
    kStop,   // The scan is done.
  };
  using Visit = std::function<Next(const ScannedKey&)>;  // the visitor; it may change the keyspace

  KeyScan(const ShardMap& shards, Plan plan) : shards_(shards), plan_(std::move(plan)) {}

  size_t shard() const { return shard_; }  // index of the first shard that is not fully scanned
  bool is_done() const { return is_stopped_ || shard_ == end_shard_; }
  // Scans for one time slice. If a cold value cannot be read, it returns the text of an error
  // reply, and the next slice tries that key again.
  // REQUIRES: !is_done(), and shard() is locked exclusively.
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
  const size_t end_shard_ = plan_.only_shard ? *plan_.only_shard + 1 : shards_.size();
  size_t shard_ = plan_.only_shard.value_or(0);
  bool is_stopped_ = false;
  std::optional<SlicedWalk> walk_;  // empty until the first slice of shard_
  size_t next_position_ = 0;
  std::vector<std::string> chosen_;  // keys that remain to be visited, the last one first
  ReadAhead reads_;
  std::vector<std::shared_ptr<tier::ValueLoad>> loaded_;
  bool has_read_ahead_ = false;  // true if read_ahead() has already run for the next key
};

}  // namespace cobnut
