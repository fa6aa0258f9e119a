// A failover group as Sentinel's protocol shows it. Sentinel calls each server that it watches an
// instance. A member is up to two instances: a master or a replica, and a Sentinel. No state.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "resp/reply.h"
#include "sentinel/settings.h"
#include "server_state/failover_group.h"

namespace cobnut::sentinel {

enum class Role : uint8_t { kMaster, kReplica, kSentinel };

const char* name_of(Role role);  // "master", "slave" or "sentinel"

struct Instance {
  Role role;
  PeerView peer;
  bool is_down = false;  // Sentinel's flag s_down

  uint16_t port(bool tls) const {
    return role == Role::kSentinel ? peer.sentinel_port : peer.port_for(tls);
  }
  // The name of the master, a replica's "host:port", or the id of a Sentinel.
  std::string name(const Settings& settings, bool tls) const;
};

// Returns the peer with the address that it announces to clients.
PeerView as_announced(PeerView peer);

// Returns the instances with this role, in the order of failover-peers. There is at most one
// master. The Sentinels are the other members that have a sentinel-port.
std::vector<Instance> instances_of(const GroupView& view, Role role);

// Writes an instance as SENTINEL MASTER, REPLICAS and SENTINELS do. The fields and their order are
// those of Redis 7.0 to 8.8 and of Valkey 9.1.
void reply_instance(Reply& reply, const Instance& instance, const GroupView& view,
                    const Settings& settings, bool tls);

}  // namespace cobnut::sentinel
