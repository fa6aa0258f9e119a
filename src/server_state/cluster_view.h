// What a node knows of its cluster, and what an operator may order it to do. All of it is plain
// data. The bus thread makes a view and never changes it afterwards, so any thread may read it.
#pragma once

#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"

namespace cobnut {

// The flags of a node, with the values that they have on the bus.
namespace node_flag {
constexpr uint16_t kMaster = 1;
constexpr uint16_t kReplica = 2;
constexpr uint16_t kSuspected = 4;  // PFAIL: it does not answer this node
constexpr uint16_t kFailed = 8;     // FAIL: it does not answer most masters
constexpr uint16_t kMyself = 16;
constexpr uint16_t kHandshake = 32;  // its real id is not known yet
constexpr uint16_t kNoAddress = 64;
constexpr uint16_t kToBeMet = 128;       // it gets MEET in place of PING
constexpr uint16_t kGetsReplicas = 256;  // it may get a replica of another master
constexpr uint16_t kNoFailover = 512;
}  // namespace node_flag

struct SlotRange {
  uint16_t first, last;  // both are included
  bool operator==(const SlotRange&) const = default;
};
using SlotSet = std::bitset<kSlots>;

// The port of a node for a connection with or without TLS. If it has only one, that one.
inline uint16_t client_port(uint16_t plain_port, uint16_t tls_port, bool tls) {
  return (tls && tls_port != 0) || plain_port == 0 ? tls_port : plain_port;
}

// A map that follows its store.
struct FollowedMap {
  std::string name;
  bool is_mirrored = false;

  bool operator==(const FollowedMap&) const = default;
  // Whether a node with these maps does at least as much for this one.
  bool is_among(const std::vector<FollowedMap>& maps) const {
    for (const FollowedMap& map : maps)
      if (map.name == name) return map.is_mirrored || !is_mirrored;
    return false;
  }
};

struct NodeView {
  std::string id;
  std::string master_id;       // empty: it is a master, or its master is not known
  std::string replica_set_id;  // Redis calls it the shard id
  std::string ip;              // empty: not known
  std::string hostname, name;
  uint16_t port = 0, bus_port = 0, tls_port = 0;  // 0: it has none of this kind
  uint16_t flags = 0;
  bool is_connected = false;
  bool keeps_records = false;  // It was heard as a Cobnut node, which keeps a SlotRecord.
  int64_t ping_sent_ms = 0, pong_received_ms = 0;  // Unix time; 0: none
  uint64_t config_epoch = 0;                       // a replica shows its master's
  uint64_t offset = 0;                             // in the replication stream
  size_t failure_reports = 0;
  std::vector<SlotRange> slots;  // ascending
  std::vector<FollowedMap> followed_maps;

  bool has(uint16_t any_of) const { return (flags & any_of) != 0; }
  uint16_t port_for(bool tls) const { return client_port(port, tls_port, tls); }
};

// A slot that moves between this node and another one.
struct OpenSlot {
  uint16_t slot;
  bool is_importing;  // false: it is migrating
  uint16_t node;      // the other one, as an index into ClusterView::nodes
};

// The names of the types of messages in CLUSTER INFO, by their number on the bus.
constexpr std::array<Bytes, 11> kBusMessageNames = {"ping",    "pong",     "meet",        "fail",
                                                    "publish", "auth-req", "auth-ack",    "update",
                                                    "mfstart", "module",   "publishshard"};
using BusMessageCounts = std::array<uint64_t, kBusMessageNames.size()>;

// What nodes.conf keeps for backups.
struct SavedCopy {
  std::string replica_set_id;  // empty: this node is no copy in a replica set with backups
  uint64_t promise = 0;
  uint8_t trust = 0;  // how far the next start may trust the data
};
struct SavedWitness {
  std::string replica_set_id;
  uint64_t promise = 0, roster_epoch = 0, roster_serial = 0;
  bool has_backups = false;
};

struct ClusterView {
  static constexpr uint16_t kNobody = UINT16_MAX;

  std::vector<NodeView> nodes;                                            // the first is this node
  std::vector<uint16_t> owners = std::vector<uint16_t>(kSlots, kNobody);  // indexes into `nodes`
  std::vector<OpenSlot> open_slots;                                       // ascending
  SlotSet unclaimed;  // their owner has stopped claiming them
  uint64_t current_epoch = 0, last_vote_epoch = 0;
  SavedCopy copy;
  std::vector<SavedWitness> witnessed;
  std::string failover;  // what nodes.conf keeps of a failover group; empty in a cluster

  // -- for CLUSTER INFO
  bool is_down = true;
  size_t size = 0;  // masters with slots
  size_t slots_assigned = 0, slots_suspected = 0, slots_failed = 0;
  BusMessageCounts sent{}, received{};

  const NodeView& myself() const { return nodes.front(); }
  const NodeView* owner_of(uint32_t slot) const {
    return owners[slot] == kNobody ? nullptr : &nodes[owners[slot]];
  }
  const NodeView* find(Bytes id) const {
    for (const NodeView& node : nodes)
      if (node.id == id) return &node;
    return nullptr;
  }
};

// The subcommands of CLUSTER that change something. The command checks the syntax and the range of
// numbers, and looks for keys. The bus checks all else, also addresses and ids.
namespace admin_request {
struct Meet {
  std::string ip;
  int64_t port, bus_port;
};
struct Forget {
  std::string id;
};
struct Replicate {
  std::string id;
  bool has_keys;
};
struct Detach {};  // REPLICATE NO ONE
struct Failover {
  enum class How : uint8_t { kAgreed, kForce, kTakeover } how;
};
struct Leave {
  bool is_called_off = false;
};
struct Reset {
  bool is_hard;
  bool has_keys;
};
struct AddSlots {
  std::vector<SlotRange> ranges;  // REQUIRES: first <= last < kSlots
};
struct DeleteSlots {
  std::vector<SlotRange> ranges;  // REQUIRES: the same
};
struct FlushSlots {
  bool has_keys;
};
struct SetSlot {
  uint16_t slot;
  enum class How : uint8_t { kMigrating, kImporting, kStable, kNode } how;
  std::string id;
  bool has_keys;              // in this slot
  bool awaits_fence = false;  // a store may still get a batch of this master's predecessor
};
// A step of an atomic slot migration. cluster/ownership/slot_changes.h explains them.
struct MigrateSlots {
  enum class Step : uint8_t { kGive, kTake, kSettle } step;
  std::vector<SlotRange> ranges;   // REQUIRES: as in AddSlots
  std::string source_replica_set;  // only for kTake; empty: the source will not ask again
};
struct BumpEpoch {};
struct SetConfigEpoch {
  int64_t epoch;
};
struct SaveConfig {};

// -- Only a member of a failover group takes the next three.

// FAILOVER and SENTINEL FAILOVER, at any member. The answer comes when the handover has begun.
struct HandOver {
  std::string host;  // the successor's entry of failover-peers; empty: the master chooses
  int64_t port = 0;
  bool is_called_off = false;  // FAILOVER ABORT
};
// FAILOVER TAKEOVER [FORCE]
struct FoundGroup {
  bool is_forced = false;
};
// REPLICAOF, which a member takes only until its group has formed.
struct ReplicaOf {
  std::string host;  // empty: NO ONE
  int64_t port = 0;
};

using Any = std::variant<Meet, Forget, Replicate, Detach, Failover, Leave, Reset, AddSlots,
                         DeleteSlots, FlushSlots, SetSlot, MigrateSlots, BumpEpoch, SetConfigEpoch,
                         SaveConfig, HandOver, FoundGroup, ReplicaOf>;
}  // namespace admin_request
using AdminRequest = admin_request::Any;

}  // namespace cobnut
