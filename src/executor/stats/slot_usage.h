// Counts the time and the bytes of commands for their slots (cluster-slot-stats-enabled). EXEC and
// scripts count as a whole, if all that they ran has used one slot. Owner: a loop's thread. All
// loops add to the same counters.
#pragma once

#include <cstddef>
#include <cstdint>
#include <unordered_map>

#include "command_api/request.h"
#include "server_state/cluster_state.h"

namespace cobnut {

class SlotUsage {
 public:
  explicit SlotUsage(ClusterState& cluster) : cluster_(cluster) {}

  // A command of one of this loop's sessions has run.
  void count_time(const Request& request, uint64_t ns, bool in_script);
  // Does nothing unless count_time() has just counted the same request.
  void count_bytes(const Request& request, size_t request_bytes, size_t reply_bytes);
  void stop() {  // the option is off
    inner_slots_.clear();
    last_ = nullptr;
  }

 private:
  ClusterState& cluster_;
  std::unordered_map<uint64_t, uint32_t> inner_slots_;  // by client, while its EXEC or script runs
  SlotUse* last_ = nullptr;                             // what the last count_time() has counted in
};

void reset(SlotUse& use);  // any thread

}  // namespace cobnut
