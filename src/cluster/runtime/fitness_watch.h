// Watches whether this member of a failover group could serve as its master. It reads only atomics
// and short-lived mutexes, so it works while the disk hangs or a script holds the shards.
// Owner: the bus thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "cluster/backups/fitness.h"
#include "cluster/backups/gate.h"

namespace cobnut {
struct Server;
}

namespace cobnut::cluster {

class FitnessWatch {
 public:
  explicit FitnessWatch(Server& server) : server_(server) {}

  // Call it in each tick. It never returns kCannotSave, which the bus knows by itself.
  Fitness look(const CopyInfo& copy, int64_t now_ms);

 private:
  bool lacks_descriptors(int64_t now_ms);
  bool refuses_writes() const;
  bool holds_writers_for_long(int64_t now_ms) const;
  bool disk_hangs(const CopyInfo& copy, int64_t now_ms);
  bool is_busy(int64_t limit_ms, int64_t now_ms);

  Server& server_;
  int64_t looked_ms_ = 0;
  int64_t lacks_until_ms_ = 0;  // Until then it counts as lacking descriptors.
  // The AOF had these positions at `progress_ms_`, or nothing waited for it then.
  uint64_t in_kernel_ = 0, durable_ = 0;
  int64_t progress_ms_ = 0;
  // So many shards have not run the probe that was posted at `probed_ms_`.
  const std::shared_ptr<std::atomic<size_t>> unprobed_ = std::make_shared<std::atomic<size_t>>(0);
  int64_t probed_ms_ = 0;
};

}  // namespace cobnut::cluster
