// Finds nodes through cluster-seeds and announced hostnames: a cluster for a new node, and the new
// addresses of nodes that are out of reach. The bus thread.
//
// A probe is one PING under a made-up id, on a link of its own. The callee answers it as a
// stranger's and learns nothing. So nodes stay alone until a cluster has begun, which
// `redis-cli --cluster create` demands.
#pragma once

#include <map>

#include "cluster/state/context.h"

namespace cobnut::cluster {

class SeedSearch {
 public:
  void tick(BusContext& bus);
  // This node joins no cluster by itself until its next start.
  void stay_alone() { may_join_ = false; }
  // Whether probes were answered, and no answer has shown a cluster. So it has yet to begin.
  bool finds_no_cluster() const { return has_answer_ && !has_seen_cluster_; }

  // Inputs for other links than those of probes are ignored.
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
