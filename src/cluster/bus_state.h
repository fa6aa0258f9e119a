// BusState is the state machine that makes all of a node's decisions about its cluster. It has no
// socket, clock, disk or source of randomness, so the simulator runs the same code as the server.
// README.md has the rules.
//
// Only one thread may use it at a time. runtime/shared_state.h guards it with a mutex.
#pragma once

#include <cstdint>
#include <memory>

#include "base/clock.h"
#include "cluster/bus_step.h"

namespace cobnut::cluster {

class BusState {
 public:
  // `saved` is the result of read_nodes_conf(). If it is nullptr, the node is new and derives its
  // id from `seed`.
  BusState(const BusSettings& settings, uint64_t seed, const ClusterView* saved);
  ~BusState();

  // Processes one input, and appends what must be done to `actions`.
  // REQUIRES: the first input is Load or Start.
  void step(const Input& input, Timestamp now, Actions* actions);

  // Returns when the next Tick is due, which is at most 100 ms after the last one. Any step may
  // make it earlier.
  int64_t next_tick_ms() const;
  LinkId new_link_id();
  // Returns the id of the node at the other end of the link, or an empty string if it is unknown.
  // The result is valid until the next step.
  Bytes node_of(LinkId link) const;
  // Returns a copy of the node table. It takes time in proportion to the number of nodes and slots.
  ClusterView view() const;

 private:
  class Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace cobnut::cluster
