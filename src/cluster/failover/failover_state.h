// Holds this node's state as a member of a failover group, or as a server that waits to become one.
// It is a part of BusContext, and the bus thread owns it.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <vector>

#include "base/format.h"
#include "cluster/failover/peer_message.h"
#include "cluster/state/node.h"

namespace cobnut::cluster {

// Describes one entry of failover-peers, and the server that has last answered there. One of the
// entries leads to this node itself.
struct Peer {
  Seed entry;
  bool is_listed = true;  // If it is false, the option lacks this entry, but a member is there.

  // -- These describe the link to the entry, which carries only peer messages.
  LinkId link = 0;  // It is 0 if there is no link.
  bool is_connected = false;
  std::string link_ip;          // If the entry is a name, the link leads to this address.
  bool is_asked = false;        // A question is unanswered.
  bool answers = false;         // `report` has come over the present link.
  bool was_tried = false;       // It has answered once, or a link to it has failed.
  int64_t attempt_ms = kNever;  // This node last connected or asked at this time.

  // -- These describe the newest logins at the entry, on whichever link.
  std::string login_refusal;  // It says why the last one was refused, or is empty.
  size_t failed_logins = 0;   // So many have failed since the last one was accepted.

  // -- These come from the last answer.
  // The answered question left at this time. It is kNever if there was no answer yet.
  int64_t heard_ms = kNever;
  int64_t steady_ms = kNever;  // The peer has answered without a gap since this time.
  std::array<int64_t, 2> gap_ends_ms = {kNever, kNever};  // see link_gaps.h
  int64_t usual_answer_ms = 0;  // An answer takes so long if no packet is lost.
  int64_t overdue_ms = kNever;  // The last one that took much longer came at this time.
  NodeId id;
  NodeId master;  // The peer follows this node. A master has its own id here.
  NodeAddress address;
  std::string ip;  // This is `link_ip` of that answer. All other connections to the entry use it.
  PeerReport report;

  // Another process with this node's id has sent this report over the present link. That does not
  // count as an answer.
  std::optional<PeerReport> twin;

  std::string label() const { return formatted("{}:{}", entry.host, entry.port); }
  bool is_at(const NodeAddress& other) const {
    return other.ip == entry.host && other.bus_port == entry.bus_port;
  }
};

// Holds this process's claim to its node id, which a clone of its directory would have too
// (twins.h).
struct OwnIdentity {
  enum class Stage : uint8_t {
    kShown,
    kSearches,  // It has just started, and talks only to servers with its own id.
    kYields,    // It talks to nobody, and takes a new id when its data are loaded.
  };

  Stage stage = Stage::kShown;
  int64_t search_began_ms = kNever;
  NodeAddress saved_address;       // This was the node's entry in nodes.conf at the start.
  bool is_at_saved_entry = false;  // This process has answered there.
  bool has_known_master = false;   // It has been in the state kOk.
  std::string logged_twins;

  bool is_hidden() const { return stage != Stage::kShown; }
};

struct FailoverState {
  OwnIdentity identity;
  MembershipRecord membership;  // nodes.conf keeps this record.
  std::vector<Peer> peers;
  std::string peers_text;  // This is failover-peers in the form of PeerReport::peers.

  int64_t formed_ms = kNever;  // This process started in its group, or came into it, at this time.
  bool was_member = false;     // A list of members has named this node since `formed_ms`.

  // -- These count only until the group has formed.
  // The option replicaof, or the command, has named this master.
  std::optional<NodeAddress> replicaof;
  // All peers were tried and none was in a group, so `replicaof` takes effect.
  bool obeys_replicaof = false;
  bool is_restored = false;     // The data are from a backup of the AOF.
  bool wants_to_found = false;  // REPLICAOF NO ONE has come.

  bool is_formed() const { return membership.is_formed(); }
  // Returns true if this node has founded its group, and its first roster is not settled yet.
  bool is_untried() const { return membership.stage == MembershipRecord::Stage::kFounded; }
  // Returns the address at which the name in `address` has last answered, or an empty text.
  std::string ip_of(const NodeAddress& address) const {
    for (const Peer& peer : peers)
      if (peer.is_at(address)) return peer.ip;
    return {};
  }
  bool is_plain_replica() const { return replicaof && obeys_replicaof; }
};

}  // namespace cobnut::cluster
