// The garbage collector thread of the tier's file. It reads one segment, and looks up the key of
// each record, in slices. A record is live if a stub has its address. There are two kinds of pass:
//
//   sweep   When live bytes exceed 80 % of the file, it evicts the keys of the largest map from the
//           oldest segment that has some.
//   copy    When fewer than 4 segments are free, it rewrites the live records of the emptiest one.
//
// The collector frees no segment itself. A segment is freed when its last stub and pin are gone
// (T2). So a record that cannot be read stays where it is. Its segment is tried again later, and
// the thread backs off after a failure. The thread also probes a disk whose reads time out or fail.
//
// Cost: one segment of memory, and 50 bytes for each of its records, while it has work.
#pragma once

#include <atomic>
#include <memory>
#include <span>

#include "base/backoff.h"
#include "base/mutex.h"
#include "base/worker.h"
#include "server_state/server.h"

namespace cobnut {

class TierCollector {
 public:
  explicit TierCollector(Server& server);  // REQUIRES: the server has a tier
  ~TierCollector();

  // -- Functions for the main thread
  Status start();
  // Stops the thread. REQUIRES: the shards will become free, and the loops still run.
  void stop() { worker_.stop(); }

  // Processes the records of the current segment that belong to these shards.
  // REQUIRES: the shards are held.
  void help(std::span<Shard* const> held);

  // -- The steps of the collector thread. A test that holds all shards calls help() between them.
  bool begin_segment();  // returns false if no segment needs collecting
  bool end_segment();    // returns false if the segment is unfinished, and may be chosen again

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

  // -- Used only by the collector thread
  bool has_swept_ = false;       // true if the last pass was a sweep
  Backoff backoff_ms_{10, 640};  // how long to sleep after the last pass

  std::atomic<bool> has_pass_{false};
  Mutex mutex_;  // no other lock is taken while this one is held
  std::shared_ptr<Pass> pass_ GUARDED_BY(mutex_);
};

}  // namespace cobnut
