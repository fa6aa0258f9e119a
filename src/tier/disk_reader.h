// Reads loads through one ReadQueue. Every load that it gets will end: with its value, checked
// against the stub (T4), or with a fault. A read that fails is tried once more. One that outlasts
// the timeout makes all reads of the tier fail at once, until Tier::probe() succeeds.
//
// Owner: one thread at a time.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "tier/disk.h"
#include "tier/value_load.h"

namespace cobnut::tier {

class Tier;

// What a thread does each millisecond while it waits for the disk. It may be empty.
using WaitCallback = std::function<void()>;

class DiskReader {
 public:
  DiskReader(Tier& tier, std::unique_ptr<ReadQueue> queue);
  ~DiskReader();

  // -- for a loop, which never waits
  // The loads begin when all groups together take at most `limit_bytes`. It makes no system call.
  void add(LoadGroupPointer group, size_t limit_bytes);
  void submit();  // also ends the reads that have timed out
  void reap() { reap(0, 0); }
  int descriptor() const { return queue_->descriptor(); }  // readable: reap() is due
  int64_t next_submit_ms() const;  // monotonic; INT64_MAX: only after add() or reap()

  // -- for a thread that waits. It passes over the loads that another DiskReader has begun.
  void read(std::span<const LoadPointer> loads, const WaitCallback& on_wait);
  static void refuse(std::span<const LoadPointer> loads);  // for a thread that gets no DiskReader

 private:
  struct InFlightRead : DiskRead {
    LoadPointer load;  // the disk may write to its buffer, even after its timeout
    int64_t began_us = 0;
    int64_t due_us = 0;
    bool is_in_grace = false;  // see grace_of()
  };

  void claim(std::span<const LoadPointer> loads);
  void begin_groups();
  bool needs_disk(ValueLoad& load);
  void submit_queued();
  void reap(size_t least, int64_t wait_ms);
  void complete(InFlightRead& flight, int64_t now_us);
  void retry_or_fail(LoadPointer load, int error);
  void expire();
  int64_t timeout_us() const;
  size_t awaited() const { return flights_.size() - idle_.size() - abandoned_; }

  Tier& tier_;
  std::deque<LoadGroupPointer> waiting_groups_;
  std::deque<LoadPointer> queued_;
  std::array<InFlightRead, ReadQueue::kDepth> flights_;
  std::vector<InFlightRead*> idle_;
  size_t abandoned_ = 0;              // flights that have timed out
  int64_t expires_us_ = 0;            // monotonic: no flight is due before
  std::unique_ptr<ReadQueue> queue_;  // last, since it waits for the flights
};

}  // namespace cobnut::tier
