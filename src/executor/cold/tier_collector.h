// The thread that frees segments of the tier. It reads one, and looks up the key of each record, in
// slices. A record lives if a stub has its address.
//
//   sweep   Above 80 % of live bytes, it takes the oldest segment that it has not swept, and evicts
//           the keys that their policy lets go. It sweeps at most four for each that is written, so
//           it rests when no key may go.
//   copy    Below 4 free segments, it takes the emptiest one, and appends what lives anew.
//
// It frees no segment itself: that happens when the last stub and pin have gone (T2). So a record
// that it cannot read stays where it is. The thread also probes a disk whose reads time out.
//
// Cost: one segment of memory, and 50 bytes for each of its records, while it has work.
#pragma once

#include <atomic>
#include <memory>
#include <span>

#include "base/mutex.h"
#include "base/thread.h"
#include "process/server.h"

namespace cobnut {

class TierCollector {
 public:
  explicit TierCollector(Server& server);  // REQUIRES: it has a tier
  ~TierCollector();

  // -- main thread
  Status start();
  void stop();  // REQUIRES: the shards become free, and the loops still run

  // Does the work of these shards on the current segment. REQUIRES: they are held.
  void help(std::span<Shard* const> held);

  // -- the steps of the thread. A test that holds all shards calls help() between them.
  bool begin_segment();  // False: none is due
  bool end_segment();    // False: it was given up, and may be chosen again

 private:
  struct Pass;
  void run();
  bool may_sweep();
  std::shared_ptr<Pass> current();
  void visit_shards(Pass& pass);
  bool run_slice(Pass& pass, Shard& shard);

  Server& server_;
  tier::Tier& tier_;
  Thread thread_;
  std::atomic<bool> stops_{false};

  // the thread
  uint64_t sweeps_allowed_ = 0;
  uint64_t segments_seen_ = 0;  // of Writer::demoted_segments()

  std::atomic<bool> has_pass_{false};
  Mutex mutex_;  // a leaf
  std::shared_ptr<Pass> pass_ GUARDED_BY(mutex_);
};

}  // namespace cobnut
