// What this node knows of one node, which may be itself. Times are monotonic. The bus thread owns
// it.
//
// A node has no map of its slots, which would take 2 KiB. SlotTable has the owners.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "cluster/bus_step.h"
#include "cluster/node_id.h"

namespace cobnut::cluster {

constexpr int64_t kNever = INT64_MIN / 4;  // long ago, but differences do not overflow

struct NodeAddress {
  std::string ip;
  uint16_t port = 0, bus_port = 0, tls_port = 0;

  // A message names first the port that is of the same kind as the bus, plain or TLS.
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
  bool is_connected = false;      // `outbound` is open
  bool knows_us = false;          // it has opened a link to this node at some time
  bool takes_extensions = false;  // also those that Redis 7.0 warns of
  bool lacks_data = false;
  bool only_votes = false;  // It is a member of a failover group that holds no keys.
  bool syncs = false;       // it receives or loads a snapshot
  enum class Make : uint8_t { kUnknown, kCobnut, kOther } make = Make::kUnknown;  // until heard
  uint8_t scaling_flags = 0;
  std::optional<uint8_t> backup_count;  // its option, if it tells that
  uint64_t zone = 0;                    // as in BusMessage
  Node* master = nullptr;               // nullptr: it is a master, or its master is not known

  LinkId outbound = 0, inbound = 0;   // 0: none
  int64_t awaited_ms = kNever;        // since then it owes a PONG, on whichever link
  int64_t ping_ms = kNever;           // when the open ping on `outbound` left; there is at most one
  int64_t answered_ping_ms = kNever;  // when the last ping left that it has answered
  int64_t pong_ms = kNever;           // its last PONG, to this node or to one that gossips
  int64_t heard_ms = kNever;          // its last byte
  int64_t dialed_ms = kNever;         // the last attempt to open `outbound`
  int64_t called_ms = kNever;         // its first message on `inbound`
  std::map<const Node*, int64_t> reports;  // which masters cannot reach it, and when they said so
  NodeAddress address;

  int64_t added_ms = kNever, failed_ms = kNever;
  uint64_t config_epoch = 0;
  uint64_t offset = 0;
  // Only the replica set of head() counts. Redis 7.0 tells none, so its replica sets go by their
  // first master's id.
  NodeId replica_set = id;
  std::string hostname, name;

  bool has(uint16_t any_of) const { return (flags & any_of) != 0; }
  void set(uint16_t flag, bool on) { flags = on ? flags | flag : flags & ~flag; }
  bool shows(uint8_t any_of) const { return (scaling_flags & any_of) != 0; }
  // Whether it keeps a SlotRecord, and whether it is known as a Cobnut node that does not.
  bool keeps_records() const { return backup_count.has_value(); }
  bool predates_records() const { return make == Make::kCobnut && !keeps_records(); }
  bool is_master() const { return has(node_flag::kMaster); }
  bool has_slots() const { return slot_count > 0; }  // Only masters have slots.
  bool is_failed() const { return has(node_flag::kFailed); }
  bool is_failing() const { return has(node_flag::kSuspected | node_flag::kFailed); }
  // The node whose slots, epoch and replica set this one shows.
  const Node& head() const { return master != nullptr ? *master : *this; }
  std::string label() const { return name.empty() ? id.text() : id.text() + " (" + name + ")"; }
};

}  // namespace cobnut::cluster
