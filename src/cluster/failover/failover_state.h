// This node as a member of a failover group, or as a server that waits to become one. It is a part
// of BusContext, and the bus thread owns it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/failover/peer_message.h"
#include "cluster/state/node.h"

namespace cobnut::cluster {

// One entry of failover-peers, and the server that has last answered there. One of the entries
// leads to this node itself.
struct Peer {
  Seed entry;
  bool is_listed = true;  // If it is false, the option lacks this entry, but a member is there.

  // -- The link that carries only peer messages
  LinkId link = 0;  // 0 if there is none
  bool is_connected = false;
  bool is_asked = false;        // A question is open.
  bool answers = false;         // `report` has come over the present link.
  bool was_tried = false;       // It has answered once, or a link to it has failed.
  int64_t attempt_ms = kNever;  // the last connect or question

  // -- Its last answer
  int64_t heard_ms = kNever;  // when the question left; kNever if there was no answer yet
  NodeId id;
  NodeId master;  // the node that it follows, or its own id
  NodeAddress address;
  PeerReport report;

  std::string label() const { return entry.host + ":" + std::to_string(entry.port); }
  bool is_at(const NodeAddress& other) const {
    return other.ip == entry.host && other.bus_port == entry.bus_port;
  }
};

struct FailoverState {
  MembershipRecord membership;  // nodes.conf has it
  std::vector<Peer> peers;
  std::string peers_text;  // as in PeerReport::peers

  int64_t formed_ms = kNever;  // when this process started in its group, or came into it
  bool was_member = false;     // A list has named this node since then.

  // -- Until the group has formed
  std::optional<NodeAddress> replicaof;  // from the option or the command
  bool obeys_replicaof = false;          // The peers were asked first.
  bool is_restored = false;              // The data are from a backup of the AOF.
  bool wants_to_found = false;           // REPLICAOF NO ONE has come.

  bool is_formed() const { return membership.is_formed(); }
  bool is_untried() const { return membership.stage == MembershipRecord::Stage::kFounded; }
  bool is_plain_replica() const { return replicaof && obeys_replicaof; }
};

}  // namespace cobnut::cluster
