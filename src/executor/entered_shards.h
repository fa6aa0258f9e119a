// The shards that a loop holds for its current batch. It enters them one by one as it finds their
// keys, and keeps the order of held_shards.h: enter, set the time, record changes, leave.
//
// One Effects serves all batches, and only while somebody reads changes: making one for each batch
// would cost every GET. Owner: the loop's thread.
#pragma once

#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "command/effects.h"
#include "process/server.h"
#include "shard/port.h"

namespace cobnut {

class EnteredShards {
 public:
  EnteredShards(Server& server, LoopPort& port);

  bool empty() const { return indexes_.empty(); }
  bool has(size_t index) const { return set_.has(index); }
  const ShardSet& set() const { return set_; }
  std::span<const uint32_t> indexes() const { return indexes_; }
  // Whether clients wait for keys in one of these shards.
  bool have_waiters() const { return have_waiters_; }

  // False: the shard is busy. Those that were entered before stay entered.
  bool enter(size_t index);
  bool enter_all(std::span<Shard* const> shards);
  // Leaves all shards, and spins until the one that was busy last is free. False: its holder seems
  // to stay, or this loop has waited for kPatienceUs since its last stamp().
  bool outwait_holder();
  // About as long as another loop's batch takes. To queue a command at a busy shard costs both
  // loops some microseconds, and each client of this loop would do so.
  static constexpr int64_t kPatienceUs = 30;

  // The monotonic time of the batch. It is never before the time of an entered shard.
  int64_t clock_ms() const { return clock_ms_; }
  void set_clock(int64_t clock_ms) { clock_ms_ = clock_ms; }
  // Gives that time to the shards, for all that runs until they are left.
  void stamp();
  int64_t now_ms() const { return now_ms_; }  // of the last stamp(), in Unix time

  // Records the changes of these shards until they are left. REQUIRES: effects() is nullptr.
  void record();
  Effects* effects() const { return recording_; }  // nullptr: nothing is recorded

  void leave();
  // Somebody else holds these shards from now on, and will leave them.
  void give_away(std::span<Shard* const> shards);
  // What replies from the shards that were left depend on.
  bool has_log_needs() const { return log_needs_.any(); }
  AwaitedPositions take_log_needs() { return std::exchange(log_needs_, {}); }
  Awaits take_awaits(const Request& request) { return effects_.take_awaits(request); }

 private:
  Server& server_;
  LoopPort& port_;
  ShardSet set_;
  std::vector<uint32_t> indexes_;  // the same shards, in the order in which they were entered
  int64_t clock_ms_ = 0;
  int64_t now_ms_ = 0;
  const ShardLock* busy_ = nullptr;  // that enter() has failed at last
  int64_t patient_until_us_ = 0;     // monotonic; 0: it has not waited since the last stamp()
  bool have_waiters_ = false;
  Effects* recording_ = nullptr;  // effects_, or nullptr
  AwaitedPositions log_needs_;
  Effects effects_;
};

}  // namespace cobnut
