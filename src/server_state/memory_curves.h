// Keeps a curve for maxmemory and for each map with a limit (keyspace/curve/README.md). It tells
// them what the real cache does, and shares out their memory.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "base/mutex.h"
#include "config/options.h"
#include "keyspace/maps/map_table.h"
#include "metrics/curve_stats.h"

namespace cobnut {

struct CurveSet;
struct Server;

class MemoryCurves {
 public:
  explicit MemoryCurves(Server& server);
  ~MemoryCurves();

  // A curve begins anew if its limit or its policy has changed.
  // REQUIRES: all shards are held, or no loop runs. The maps follow these options already.
  void follow(const Options& options);

  // -- any thread
  void tick(int64_t now_ms);  // monotonic
  // The curve for maxmemory comes first.
  std::vector<CurveStats> stats();
  void reset_stats();  // after the counters of hits and misses

 private:
  void update() NEEDS(mutex_);

  Server& server_;
  Mutex mutex_;
  const std::unique_ptr<CurveSet> curves_;  // It changes under the mutex and all shards.
  MapTablePointer table_ GUARDED_BY(mutex_);
  MapSet with_curve_ GUARDED_BY(mutex_) = 0;
  uint16_t sample_bound_ GUARDED_BY(mutex_) = 0;  // as the shards have it
  int64_t updated_ms_ GUARDED_BY(mutex_) = 0;
};

}  // namespace cobnut
