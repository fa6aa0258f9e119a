// All that a node decides about its cluster, as a state machine. It has no socket, clock, disk or
// source of randomness, so the simulator runs the same code as the server. README.md has the rules.
//
// One thread uses it at a time: runtime/shared_state.h has the mutex.
#pragma once

#include <cstdint>
#include <memory>

#include "base/clock.h"
#include "cluster/bus_step.h"

namespace cobnut::cluster {

class BusState {
 public:
  // `saved` is from read_nodes_conf(). Without it the node is new, and makes its id from `seed`.
  BusState(const BusSettings& settings, uint64_t seed, const ClusterView* saved);
  ~BusState();

  // Adds to `actions`. REQUIRES: the first input is Load or Start.
  void step(const Input& input, Timestamp now, Actions* actions);

  // At most 100 ms after the last tick. Any step may make it earlier.
  int64_t next_tick_ms() const;
  LinkId new_link_id();
  // The id of the node at the other end, valid until the next step. Empty: it is not known.
  Bytes node_of(LinkId link) const;
  // Takes time in proportion to the number of nodes and slots.
  ClusterView view() const;

 private:
  class Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace cobnut::cluster
