// Defines what the servers in failover-peers tell each other, whether or not they are in one group.
// A message is the data of a MODULE message. Any thread, no state.
//
//   u64  "COBNUT\0\3", the module        u32  bytes after the kind        u8  kind
//
// Only a report has more. It consists of these words, with one space between them:
//
//   membership peers flags promise history offset sentinel-port master-port token
//   fingerprints entries
//
// The last two are lists of the form "name=checksum," and "id=host:port@bus-port,".
// Version 0.7.0 adds "announce=HIDDEN,PORT,TLS-PORT,HOST", where HIDDEN is 0 or 1, and
// "missed=" with a list of "id=ms,".
//
// Bit i of the flags is entry i of kReportFlags. A reader ignores further words and bits.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cluster/failover/membership_record.h"
#include "config/seeds.h"
#include "server_state/announced_address.h"

namespace cobnut::cluster {

struct PeerReport {
  MembershipRecord membership;
  // This is the sender's failover-peers, sorted and with commas between the entries.
  std::string peers;

  bool loads = false;  // It loads its data or a snapshot, so it may have keys that it cannot show.
  bool has_keys = false;
  bool only_votes = false;
  bool is_plain_replica = false;  // It has `replicaof`, and is in no group.
  bool wants_to_found = false;    // It has got REPLICAOF NO ONE as a plain replica.
  bool knows_master = false;      // Its group has a master that may serve.
  bool is_ready = false;
  bool has_link = false;      // Its replication link is up.
  bool can_lose_one = false;  // Only a master sets it.
  bool lacks_login = false;   // A new login of the sender fails at some member.
  bool takes_proofs = false;  // Its client port takes a proof of the password, unlike 0.7.0's.
  bool implies_master_port = false;  // It is as in FailoverSettings.
  // These two are from OwnIdentity.
  bool has_known_master = false, is_at_saved_entry = false;

  uint64_t promise = 0;  // The sender has promised this epoch as a witness of its group.
  std::string history;   // This is the replication id to which `offset` belongs.
  uint64_t offset = 0;
  uint16_t sentinel_port = 0, master_port = 0;
  std::string token;
  std::map<std::string, uint64_t> fingerprints;

  // Gives the address of each node of the sender's group. The sender fills it only while the
  // failover-peers of some member may lack a node.
  std::map<NodeId, Seed> entries;
  AnnouncedAddress announced;
  // Says for how many milliseconds the sender has missed a port of each node (ports.h).
  std::map<NodeId, int64_t> missed_ports;
  NodeIds unreached;  // These members have not answered the sender for the node timeout.
  NodeIds steady;     // These have answered it without a recent gap (link_gaps.h).

  bool operator==(const PeerReport&) const = default;
};

struct PeerMessage {
  enum class Kind : uint8_t {
    kQuestion,  // It asks for a report, on the same link.
    kReport,
    kTakeOver,  // An operator wants the receiver to begin a manual failover.
  };

  Kind kind = Kind::kQuestion;
  PeerReport report;

  bool operator==(const PeerMessage&) const = default;
};

// Returns the entry as "host:port@bus-port".
std::string entry_text(const Seed& entry);

// REQUIRES: no text has a space, and the names of fingerprints consist of a-z, 0-9 and dashes.
std::string write_peer_message(const PeerMessage& message);

// Returns true if the data name the module of peer messages. It checks nothing else.
bool is_peer_message(Bytes data);

// Returns nothing if the data are malformed, or belong to another module.
std::optional<PeerMessage> read_peer_message(Bytes data);

}  // namespace cobnut::cluster
