// What commands may ask of the cluster. cluster/runtime/ implements it. Any thread may call every
// function, also while it holds shards.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "config/options.h"
#include "server_state/cluster_view.h"

namespace cobnut {

class ClusterSecret;
class Effects;
class SlotMigrations;

// The host that clients get for a node, by the option cluster-preferred-endpoint-type.
inline Bytes endpoint_of(const NodeView& node, EndpointType type) {
  if (type == EndpointType::kHostname) return node.hostname.empty() ? Bytes("?") : node.hostname;
  return type == EndpointType::kIp ? node.ip : Bytes();
}

// The connections to other nodes.
struct BusStats {
  struct Link {
    std::string node;  // its id; empty: it is not known
    bool is_outgoing = false;
    int64_t created_ms = 0;  // Unix time
    uint64_t queued_bytes = 0;
  };
  std::vector<Link> links;
  uint64_t queued_bytes = 0;  // all messages that wait to be sent
  uint64_t overflows = 0;     // links that were closed because their queue was too long
};

// The faults that DEBUG asks for.
struct BusFaults {
  int dropped_type = -1;  // messages of this type are ignored; -1: none; -2: all
  bool closes_link_on_drop = false;
  bool pings_at_random = true;
};

class Cluster {
 public:
  virtual ~Cluster() = default;

  // Which slots the view gives to this node changes only together with the states in the shards.
  // Its times, offsets and counters may be 100 ms old.
  virtual std::shared_ptr<const ClusterView> view() = 0;
  // The same with the times and counters of now, at the cost of a walk over all nodes and slots.
  virtual std::shared_ptr<const ClusterView> newest_view() = 0;
  virtual BusStats bus_stats() = 0;
  // This master has come back empty. A full sync would wipe the replica that should take over.
  virtual bool refuses_replicas() const = 0;
  // The lease does not cover CLUSTER FAILOVER, and this master does not know yet how one has ended.
  virtual bool may_be_replaced() const = 0;

  virtual SlotMigrations* slot_migrator() = 0;         // nullptr only in tests
  virtual ClusterSecret* secret() { return nullptr; }  // nullptr only in tests

  // Executes the request, and sets its field `has_keys` for that. `done` is called once, on any
  // thread, when nodes.conf is saved. No shard is needed for that.
  struct Answer {
    bool is_error = false;
    std::string text;
  };
  using Done = std::function<void(const Answer&)>;
  virtual void submit(AdminRequest request, Done done) = 0;
  // The same for a transaction or a script, which waits for the disk with its shards (I2).
  // REQUIRES: the caller holds all shards, and `effects` records their changes.
  virtual Answer carry_out(AdminRequest request, Effects* effects) = 0;

  // This node's maps have changed. The caller may hold shards.
  virtual void set_followed_maps(const std::vector<FollowedMap>&) {}

  // A message for the subscribers of all other nodes, or of those in this node's replica set.
  virtual void publish(bool is_sharded, Bytes channel, Bytes message) = 0;

  // -- DEBUG
  virtual void change_faults(const std::function<void(BusFaults&)>& change) = 0;
  virtual void close_links(const std::function<bool(const BusStats::Link&)>& is_chosen) = 0;
};

}  // namespace cobnut
