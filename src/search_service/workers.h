// The search threads. They build the queues first, then backfill, then merge and link graphs. A
// merge serves the queues between its slices. They also free the indexes that have ended.
//
// A writer wakes nobody, since it holds a shard (I2). One idle thread polls instead, while there
// are indexes, and wakes another when it finds more work than it can take. Any thread.
#pragma once

#include <atomic>
#include <memory>
#include <vector>

#include "base/mutex.h"
#include "base/worker.h"
#include "search_service/live_index.h"

namespace cobnut::search_service {

class Workers {
 public:
  using List = std::vector<IndexPointer>;

  Workers(Server& server, const Backpressure& backpressure, size_t threads)
      : server_(server), backpressure_(backpressure), thread_count_(threads) {}
  ~Workers() { stop(); }

  // The threads will free `ended`, and work on `begun`. It makes no system call. True: the next
  // poll would be too late, so the caller should wake() them.
  bool replace(const List& ended, const List& begun);
  std::shared_ptr<const List> indexes() const;
  // Somebody waits for their work. The first call starts the threads.
  void wake();
  void stop();

  // Near this many used bytes, backfills wait for merges that save memory. 0: there is no limit.
  std::atomic<size_t> memory_limit{0};
  // Nothing can be evicted or demoted, so backfills pause above the limit.
  std::atomic<bool> is_limit_hard{false};
  bool is_over_hard_limit() const;
  bool is_out_of_memory() const;  // The same, and no merge can make room for a backfill.

 private:
  class Maintenance;

  static constexpr size_t kAmpleRoom = SIZE_MAX;

  size_t room() const;
  bool may_read_keys(const List& all) const;

  void run();
  void idle();
  bool feed();
  bool maintain();
  void free_ended();

  Server& server_;
  const Backpressure& backpressure_;
  const size_t thread_count_;
  Worker threads_;
  std::atomic<bool> is_wanted_{false};
  std::atomic<int64_t> busy_us_{0};  // monotonic: when a queue or a backfill last had work

  mutable Mutex mutex_;
  List live_ GUARDED_BY(mutex_);
  mutable std::shared_ptr<const List> copy_ GUARDED_BY(mutex_);  // caches live_, or is null
  List ended_ GUARDED_BY(mutex_);
  bool is_polled_ GUARDED_BY(mutex_) = false;
  bool has_warned_ GUARDED_BY(mutex_) = false;
};

}  // namespace cobnut::search_service
