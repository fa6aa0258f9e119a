// Finds the background work that arises although nobody holds a shard: options change, the clock is
// set, a dictionary is trained, or memory is above a limit. The first loop looks for all loops, so
// that the others can sleep. It compares states, so the threads that change them need not tell it.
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
  enum class Need : uint8_t { kNothing, kTick, kAllShards };  // what each loop has to do

  // Each loop gets a tick when this number of a higher layer has risen.
  void add(std::function<uint64_t()> version) { versions_.push_back(std::move(version)); }
  Need look(const Server& server);

 private:
  // What the ShardCrons depend on, outside of their shards.
  struct Conditions {
    uint64_t options = 0;
    uint64_t dictionaries = 0;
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
  size_t heap_gaps_ = 0;  // bytes
  std::vector<std::function<uint64_t()>> versions_;
  uint64_t version_sum_ = 0;
};

}  // namespace cobnut
