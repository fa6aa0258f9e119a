// The thread that frees segments of the tier. It reads one, and looks up the key of each record, in
// slices. A record lives if a stub has its address.
//
//   sweep   Above 80 % of live bytes, it evicts the keys of the largest map from the oldest segment
//           that has some.
//   copy    Below 4 free segments, it takes the emptiest one, and appends what lives anew.
//
// It frees no segment itself: that happens when the last stub and pin have gone (T2). So a record
// that it cannot read stays where it is. Its segment is tried again later, and after a failure the
// thread backs off. It also probes a disk whose reads time out or fail.
//
// Cost: one segment of memory, and 50 bytes for each of its records, while it has work.
#pragma once

#include <atomic>
#include <memory>
#include <span>

#include "base/mutex.h"
#include "base/worker.h"
#include "server_state/server.h"

namespace cobnut {

class TierCollector {
 public:
  explicit TierCollector(Server& server);  // REQUIRES: it has a tier
  ~TierCollector();

  // -- main thread
  Status start();
  void stop() { worker_.stop(); }  // REQUIRES: the shards become free, and the loops still run

  // Does the work of these shards on the current segment. REQUIRES: they are held.
  void help(std::span<Shard* const> held);

  // -- the steps of the thread. A test that holds all shards calls help() between them.
  bool begin_segment();  // False: none is due
  bool end_segment();    // False: it is incomplete, and may be chosen again

 private:
  struct Pass;
  void run();
  bool choose_segment(Pass& pass);
  void read_records(Pass& pass);
  std::shared_ptr<Pass> current();
  void visit_shards(Pass& pass);
  bool run_slice(Pass& pass, Shard& shard);

  Server& server_;
  tier::Tier& tier_;
  Worker worker_;

  // the thread
  bool has_swept_ = false;  // the last pass was a sweep
  int64_t backoff_ms_ = 0;  // the sleep after the last pass

  std::atomic<bool> has_pass_{false};
  Mutex mutex_;  // a leaf
  std::shared_ptr<Pass> pass_ GUARDED_BY(mutex_);
};

}  // namespace cobnut
