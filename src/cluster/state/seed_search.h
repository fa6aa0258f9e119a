// Finds nodes through cluster-seeds and announced hostnames. So a new node finds a cluster, and any
// node finds the new addresses of nodes that are out of reach. Owner: the bus thread.
//
// A probe is one PING under a made-up id, on a link of its own. The callee answers it like the ping
// of any unknown node, and learns nothing. So nodes stay alone until a cluster has begun, which
// `redis-cli --cluster create` demands.
#pragma once

#include <map>

#include "cluster/state/context.h"

namespace cobnut::cluster {

class SeedSearch {
 public:
  void tick(BusContext& bus);
  // Keeps this node from joining a cluster by itself until its next start.
  void stay_alone() { may_join_ = false; }
  // Returns true if probes were answered, but no answer has shown a cluster. The cluster has then
  // yet to be created.
  bool finds_no_cluster() const { return has_answer_ && !has_seen_cluster_; }

  // These four ignore the inputs of links that are not probes.
  void take(BusContext& bus, const input::LookedUp& found);
  void take(BusContext& bus, const input::Connected& connected) const;
  void take(BusContext& bus, const input::Received& received);
  void take(const input::Closed& closed) { probes_.erase(closed.link); }

 private:
  struct Probe {
    NodeAddress address;
    int64_t began_ms;
  };

  bool is_new(const BusContext& bus) const;
  bool needs_probe(const BusContext& bus, const NodeAddress& address) const;

  std::map<LinkId, Probe> probes_;
  int64_t round_ms_ = kNever;
  bool may_join_ = true;
  bool has_answer_ = false, has_seen_cluster_ = false;
};

}  // namespace cobnut::cluster
