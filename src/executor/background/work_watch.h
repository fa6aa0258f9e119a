// Detects background work that arises without any shard being locked: options change, the clock is
// set, a dictionary or a layout is learned, or memory is above a limit. The first loop checks on
// behalf of all loops, so that the others can sleep. It compares the state with the previous one,
// so the threads that change it need not send a notification.
//
// Owner: the first loop's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "server_state/server.h"

namespace cobnut {

class WorkWatch {
 public:
  // What each loop has to do: nothing, run one tick, or run a tick that visits all of its shards.
  enum class Need : uint8_t { kNothing, kTick, kAllShards };

  // Registers a version counter of a higher layer. Each loop runs a tick when the counter rises.
  void add(std::function<uint64_t()> version) { versions_.push_back(std::move(version)); }
  Need look(const Server& server);

 private:
  // The state outside of the shards that ShardCron tasks depend on.
  struct Conditions {
    uint64_t options = 0;
    uint64_t dictionaries = 0;
    uint64_t layouts = 0;
    uint64_t tracking_period = 0;
    int64_t clock_offset_ms = 0;
    bool is_tracking = false;
    bool is_nearly_full = false;

    bool operator==(const Conditions&) const = default;
  };

  bool have_conditions_changed(const Server& server, const MapTable& maps);
  bool have_gaps_changed(const Server& server);
  bool have_versions_changed();

  Conditions conditions_;
  size_t heap_gaps_ = 0;  // unused heap bytes at the last reported change
  std::vector<std::function<uint64_t()>> versions_;
  uint64_t version_sum_ = 0;
};

}  // namespace cobnut
