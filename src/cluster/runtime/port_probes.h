// PortProbes knocks at the ports for clients of the other members of a failover group, five times a
// second. Their kernels answer, so the members see no connection, and a long script is no fault.
// Owner: the bus thread.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include "cluster/bus_step.h"
#include "config/options.h"
#include "io/connect.h"

namespace cobnut::cluster {

class PortProbes {
 public:
  // Call it in each tick. Returns the members with a silent port, by node id.
  std::map<std::string, SilentPorts> look(const GroupView& view, const Options& options,
                                          int64_t now_ms);

 private:
  struct Target {
    std::deque<Knock> knocks;  // These await their answer. The oldest is first.
    int64_t knocked_ms = 0;
    int64_t silent_since_ms = kForever;  // No knock has been answered since this time.
  };
  using Targets = std::map<std::pair<std::string, int64_t>, Target>;  // by address and port

  static void probe(Target& target, const ConnectOptions& to, int64_t now_ms);

  Targets targets_;
};

}  // namespace cobnut::cluster
