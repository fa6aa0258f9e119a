// Adds the time and the bytes of commands to the statistics of their slots
// (cluster-slot-stats-enabled). EXEC and scripts count as a whole, if all their commands used the
// same slot. Owner: a loop's thread. All loops add to the same counters.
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

  // Counts the execution time of a command that one of this loop's sessions has run.
  void count_time(const Request& request, uint64_t ns, bool in_script);
  // Counts the bytes of a command. Does nothing unless count_time() has just counted the same
  // request.
  void count_bytes(const Request& request, size_t request_bytes, size_t reply_bytes);
  void stop() {  // called when cluster-slot-stats-enabled is off
    inner_slots_.clear();
    last_ = nullptr;
  }

 private:
  ClusterState& cluster_;
  // The slot that each running EXEC or script has used so far, by client id.
  std::unordered_map<uint64_t, uint32_t> inner_slots_;
  SlotUse* last_ = nullptr;  // the counters of the slot that the last count_time() chose
};

void reset(SlotUse& use);  // zeroes the counters; any thread may call it

}  // namespace cobnut
