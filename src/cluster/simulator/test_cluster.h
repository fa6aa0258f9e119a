// A simulated cluster that is up. The first machines are the masters, with equal shares of the
// slots. Machine i belongs to group i % masters, or all replicas belong to the first master.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "cluster/nodes_text.h"
#include "cluster/simulator/test_network.h"

namespace cobnut::cluster {

class SimulatedCluster : public Network {
 public:
  static constexpr int64_t kTimeoutMs = 1000;

  SimulatedCluster(size_t machines, size_t masters, uint64_t seed = 1,
                   const BusSettings& settings = {.node_timeout_ms = kTimeoutMs},
                   const std::vector<Durability>& durabilities = {}, bool spreads_replicas = true)
      : Network(machines, seed, settings, durabilities),
        masters_(masters),
        spreads_replicas_(spreads_replicas) {
    ClusterView table = {.current_epoch = masters};
    for (size_t i = 0; i < machines; i++) table.nodes.push_back(first_line(i, table));
    for (size_t i = 0; i < machines; i++) {
      table.nodes[i].flags ^= node_flag::kMyself;
      (*this)[i].disk = write_nodes_conf(table);
      table.nodes[i].flags ^= node_flag::kMyself;
      (*this)[i].offset = 1;
      (*this)[i].takes_writes = true;
      start(i);
      run_for(1);
    }
    REQUIRE(run_until([&] { return serves_all(); }, 5 * settings.node_timeout_ms, 100));
  }

  uint16_t first_slot(size_t group) const { return group * kSlots / masters_; }

  // How many machines would take a write to the first slot of a group.
  size_t servers_of(size_t group) const {
    size_t count = 0;
    for (size_t i = 0; i < size(); i++) count += serves(i, first_slot(group)) ? 1 : 0;
    return count;
  }

  bool serves_all() const {
    for (size_t group = 0; group < masters_; group++)
      if (servers_of(group) != 1) return false;
    return true;
  }

  bool settles(int64_t limit_ms = 30 * kTimeoutMs) {
    return run_until([&] { return serves_all() && has_equal_tables(); }, limit_ms, limit_ms / 60);
  }

 private:
  NodeView first_line(size_t i, const ClusterView& table) {
    const Machine& machine = (*this)[i];
    NodeView node = {
        .ip = machine.ip, .port = machine.settings.port, .bus_port = machine.settings.bus_port};
    while (node.id.size() < kNodeIdBytes) node.id += static_cast<char>('0' + random_below(10));
    node.flags = i < masters_ ? node_flag::kMaster : node_flag::kReplica;
    const size_t group = i < masters_ || spreads_replicas_ ? i % masters_ : 0;
    node.config_epoch = group + 1;
    if (i < masters_) {
      node.slots = {{first_slot(i), static_cast<uint16_t>(first_slot(i + 1) - 1)}};
    } else {
      node.master_id = table.nodes[group].id;
    }
    return node;
  }

  size_t masters_;
  bool spreads_replicas_;
};

}  // namespace cobnut::cluster
