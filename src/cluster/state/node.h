// Holds what this node knows about one node, which may be itself. Times are those of the monotonic
// clock. Owner: the bus thread.
//
// A node has no bitmap of its slots, which would take 2 KiB. SlotTable has the owners.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "cluster/bus_step.h"
#include "cluster/node_id.h"

namespace cobnut::cluster {

// This time stands for "never". It is long ago, but a difference to it does not overflow.
constexpr int64_t kNever = INT64_MIN / 4;

struct NodeAddress {
  std::string ip;
  uint16_t port = 0, bus_port = 0, tls_port = 0;

  // A bus message has two client ports. The first is the TLS port if the bus uses TLS, and
  // otherwise the plain one.
  uint16_t first_port(bool bus_has_tls) const { return bus_has_tls ? tls_port : port; }
  uint16_t other_port(bool bus_has_tls) const { return first_port(!bus_has_tls); }
  void set_ports(bool bus_has_tls, uint16_t first, uint16_t other) {
    port = bus_has_tls ? other : first;
    tls_port = bus_has_tls ? first : other;
  }
  bool operator==(const NodeAddress&) const = default;
};

struct Node {
  NodeId id;
  uint16_t flags = 0;
  uint16_t slot_count = 0;
  bool is_connected = false;  // The link `outbound` is open.
  bool knows_us = false;      // It has opened a link to this node at some time.
  // It can read all extensions of a heartbeat, also those that Redis 7.0 warns about.
  bool takes_extensions = false;
  // It says that it has no data. A master that says so asks its replicas to take over.
  bool lacks_data = false;
  bool only_votes = false;  // It is a member of a failover group that holds no keys.
  bool syncs = false;       // It receives or loads a snapshot.
  // Says which server software the node runs. That is unknown until its first message.
  enum class Make : uint8_t { kUnknown, kCobnut, kOther } make = Make::kUnknown;
  uint8_t scaling_flags = 0;
  // This is its option backup-count, if its messages show that.
  std::optional<uint8_t> backup_count;
  uint64_t zone = 0;       // This is a checksum of its availability-zone, or 0 if it has none.
  Node* master = nullptr;  // It is nullptr if the node is a master, or if its master is not known.

  // This node has opened `outbound`, and the other node `inbound`. 0 means that there is no link.
  LinkId outbound = 0, inbound = 0;
  int64_t awaited_ms = kNever;  // The node has owed a PONG since this time, on whichever link.
  // The unanswered ping on `outbound` left at this time. There is at most one.
  int64_t ping_ms = kNever;
  int64_t answered_ping_ms = kNever;  // The last ping that the node has answered left at this time.
  // The node sent its last PONG at this time, to this node or to one that has gossiped about it.
  int64_t pong_ms = kNever;
  int64_t heard_ms = kNever;  // The last byte from the node came at this time.
  // The last byte on a link that the node has opened came at this time.
  int64_t heard_inbound_ms = kNever;
  // The table has the node as a master, but since this time it has spoken as a replica, or as the
  // master of an earlier epoch.
  int64_t denies_term_ms = kForever;
  int64_t dialed_ms = kNever;  // This node last tried to open `outbound` at this time.
  int64_t called_ms = kNever;  // The first message on `inbound` came at this time.
  // Maps each voter that cannot reach the node to the time at which it last said so.
  std::map<const Node*, int64_t> reports;
  NodeAddress address;

  int64_t added_ms = kNever, failed_ms = kNever;
  uint64_t config_epoch = 0;
  uint64_t offset = 0;
  // This is the id of its replica set, which Redis calls the shard id. Only the value of head()
  // counts. Redis 7.0 sends none, so its replica sets go by the id of their first master.
  NodeId replica_set = id;
  std::string hostname, name;
  std::vector<FollowedMap> followed_maps;
  LinkId maps_link = 0;  // the last `inbound` link that has brought them

  bool has(uint16_t any_of) const { return (flags & any_of) != 0; }
  void set(uint16_t flag, bool on) { flags = on ? flags | flag : flags & ~flag; }
  bool shows(uint8_t any_of) const { return (scaling_flags & any_of) != 0; }
  // Returns true if the node was heard as a Cobnut node, which keeps a SlotRecord.
  bool keeps_records() const { return backup_count.has_value(); }
  bool is_master() const { return has(node_flag::kMaster); }
  bool has_slots() const { return slot_count > 0; }  // Only masters have slots.
  bool is_failed() const { return has(node_flag::kFailed); }
  bool is_failing() const { return has(node_flag::kSuspected | node_flag::kFailed); }
  // Returns the node's master, or the node itself if it has none. A replica shows the slots, the
  // epoch and the replica set of that node.
  const Node& head() const { return master != nullptr ? *master : *this; }
  std::string label() const { return name.empty() ? id.text() : id.text() + " (" + name + ")"; }
};

}  // namespace cobnut::cluster
