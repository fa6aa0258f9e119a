// A simulated cluster that is up, as Network::start_cluster() makes it. Each master has a client.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "cluster/nodes_text.h"
#include "tests/simulator/network.h"

namespace cobnut::cluster {

class SimulatedCluster : public Network {
 public:
  static constexpr int64_t kTimeoutMs = 1000;

  SimulatedCluster(size_t machines, size_t masters, uint64_t seed = 1,
                   const BusSettings& settings = {.node_timeout_ms = kTimeoutMs},
                   const std::vector<Durability>& durabilities = {}, bool spreads_replicas = true)
      : Network(machines, seed, settings, durabilities), masters_(masters) {
    for (size_t i = 0; i < machines; i++) {
      (*this)[i].offset = 1;
      (*this)[i].takes_writes = true;
    }
    start_cluster(machines, masters, spreads_replicas);
    REQUIRE(run_until([&] { return serves_all(); }, 5 * settings.node_timeout_ms, 100));
  }

  uint16_t first_slot(size_t set) const { return set * kSlots / masters_; }

  // How many machines would take a write to the first slot of a replica set.
  size_t servers_of(size_t set) const {
    size_t count = 0;
    for (size_t i = 0; i < size(); i++) count += serves(i, first_slot(set)) ? 1 : 0;
    return count;
  }

  bool serves_all() const {
    for (size_t set = 0; set < masters_; set++)
      if (servers_of(set) != 1) return false;
    return true;
  }

  bool settles(int64_t limit_ms = 30 * kTimeoutMs) {
    return run_until([&] { return serves_all() && has_equal_tables(); }, limit_ms, limit_ms / 60);
  }

 private:
  size_t masters_;
};

}  // namespace cobnut::cluster
