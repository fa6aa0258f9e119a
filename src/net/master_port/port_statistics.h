// Adds what the clients of master-port suffer to the statistics of the first loop, so that INFO and
// the console show it as for the member's own port. At most one message is on its way to that loop.
// Owner: the thread of master-port, until the loops are told to stop.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/mutex.h"

namespace cobnut {
struct Server;
}

namespace cobnut::master_port {

class PortStatistics {
 public:
  explicit PortStatistics(Server& server) : server_(server) {}

  void count_master_down();  // A client has waited for a master in vain.
  void count_too_many_clients();
  // A client's wait for a master has ended. If it was long, it counts as a slow request.
  void count_wait(int64_t ms);
  void set_long_waits(size_t clients);  // So many have waited for a master for kLongWaitMs or more.
  bool has_long_waits() const { return long_waits_ != 0; }

 private:
  // Further waits are not counted while the loop hangs.
  static constexpr size_t kWaitsMax = 100'000;

  // The loop takes these. A message may outlive this object.
  struct Changes {
    std::atomic<uint64_t> master_down{0}, too_many_clients{0};
    std::atomic<uint64_t> long_waits{0};  // A decrease wraps around.
    std::atomic<bool> is_posted{false};
    Mutex mutex;  // a leaf
    std::vector<uint64_t> waits_ms GUARDED_BY(mutex);
  };

  static void apply(Changes& changes, Server& server);
  static void apply_waits(Changes& changes, Server& server);
  void post();

  Server& server_;
  const std::shared_ptr<Changes> changes_ = std::make_shared<Changes>();
  size_t long_waits_ = 0;
};

}  // namespace cobnut::master_port
