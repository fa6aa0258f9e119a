// SaveProbe finds out every five seconds whether nodes.conf could be saved. Without it, a member
// whose disk has failed would look fit until an election needs its vote. Each attempt has a thread
// of its own, because the disk may hang. Owner: the bus thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "cluster/runtime/nodes_file.h"

namespace cobnut::cluster {

class SaveProbe {
 public:
  // Call it in each tick. Returns true if the last attempt has failed, or the present one hangs.
  bool fails(const std::shared_ptr<const NodesFile>& file, int64_t now_ms);

 private:
  struct Attempt {
    std::atomic<bool> runs{false}, has_failed{false};
  };

  const std::shared_ptr<Attempt> attempt_ = std::make_shared<Attempt>();
  int64_t began_ms_ = 0;
};

}  // namespace cobnut::cluster
