// Defines the state that all rules of BusState share, including that of the current step.
// Owner: the bus thread.
//
// A rule changes the tables and reports that with changed(). At the end of the step, BusState works
// out what follows for the shards, for replication and for clients.
#pragma once

#include <algorithm>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "cluster/backups/copy_state.h"
#include "cluster/failover/failover_state.h"
#include "cluster/ownership/slot_record.h"
#include "cluster/state/bus_rules.h"
#include "cluster/state/members.h"
#include "cluster/state/slot_table.h"

namespace cobnut::cluster {

// Holds what a master knows about the slots of its replica set, beyond the slot table. On a replica
// it is empty. cluster/ownership/README.md has the rules.
struct OwnershipState {
  // This is the newest record. It is written into the data at the end of the step.
  SlotRecord record;
  uint64_t version = 0;  // It rises with each change of `record`.
  // The record must be written. That may be so although it has not changed, because an acknowledged
  // write proves that this master still leads.
  bool needs_write = false;
  uint64_t writes = 0;  // This is the number of the last action::WriteSlots.

  // These masters of other replica sets claim slots that the record says are held here.
  std::set<NodeId> rivals;
  // This master will take a new epoch, once it has proved that it still leads.
  bool wants_epoch = false;
  // The record shows these slots as migrating to, or importing from, a replica set that is not in
  // the table of nodes. They are not served until that set is known.
  SlotsByPeer unknown_targets, unknown_sources;

  void changed() {
    version++;
    needs_write = true;
  }
};

// Says who is at the other end of a link of the bus.
struct LinkEnds {
  Node* node = nullptr;         // It is nullptr if an unknown node has opened the link.
  std::string peer_ip, own_ip;  // These are set only for inbound links.
};

struct BusContext {
  BusSettings settings;
  BusRules rules = kClusterRules;
  std::mt19937_64 random;
  Members members;
  SlotTable slots;
  std::unordered_map<LinkId, LinkEnds> links;
  LinkId last_link = 0;
  uint64_t current_epoch = 0, last_vote_epoch = 0;
  CopyState copy;
  OwnershipState ownership;
  FailoverState failover;
  // Holds what this node remembers as a witness, by the id of each replica set. It has at most
  // kNodesMax entries.
  std::map<NodeId, WitnessedReplicaSet> witnessed;
  BusMessageCounts sent{}, received{};

  input::Tick replication;  // This is the state of replication that the last tick has brought.
  // This is when this replica last had a replication link to its master, at any address.
  int64_t synced_ms = kNever;
  // This is when this replica last had a link to the master that a failover has replaced. It stands
  // in for `synced_ms` until the link to the new master is up.
  int64_t synced_before_failover_ms = kNever;
  // This master has paused its writes at this offset, for CLUSTER FAILOVER.
  std::optional<uint64_t> paused_offset;
  // That node has taken the last slot of this master, which will follow it once its keys are gone.
  std::optional<NodeId> next_master;
  // These name the replica that has replaced this master without taking all of its slots, and the
  // time of that.
  NodeId successor;
  int64_t replaced_ms = kNever;
  // This is when an UPDATE last named a node that is not in the table.
  int64_t unknown_owner_ms = kNever;
  // This is the last time at which a slot migration of this replica set may have been running.
  int64_t moved_ms = kNever;
  bool wants_to_lead = false;  // This replica is in a manual failover.
  // The first says that this replica has all that its paused master has written. The second says
  // that it has won an election under the rule of backups. The next change of role resets both.
  bool has_caught_up = false, has_won_with_backups = false;
  bool is_down = true;          // The cluster is down as this node sees it. Serving sets this.
  bool is_loading = false;      // It is true between the inputs Load and Start.
  bool can_save = true;         // The last save of nodes.conf has succeeded.
  int64_t save_ms = 0;          // This is roughly how long the slowest of the last few saves took.
  bool has_learned_ip = false;  // A link has shown this node its own IP since the start.
  int64_t next_tick_ms = 0;

  // -- These fields belong to the current step.
  int64_t now_ms = 0, unix_ms = 0;
  Actions* actions = nullptr;
  bool has_changed = false;     // BusState must work out the consequences at the end of the step.
  bool announces = false;       // All nodes get a PONG at the end of the step.
  bool drops_all_keys = false;  // The node was reset, so it must drop all of its keys.
  // Another master has taken these slots, so their keys are dropped.
  std::vector<uint16_t> lost_slots;

  Node& myself() const { return *members.all().front(); }
  // This says only whether the code in failover/ runs. `rules` has every other difference.
  bool is_failover_group() const { return !settings.failover.peers.empty(); }
  int64_t timeout_ms() const { return settings.node_timeout_ms; }
  int64_t tick_ms() const { return std::min<int64_t>(timeout_ms() / 10, 100); }
  int64_t handshake_timeout_ms() const { return std::max<int64_t>(timeout_ms(), 1000); }
  int64_t since(int64_t then_ms) const { return now_ms - then_ms; }
  int64_t to_unix_ms(int64_t then_ms) const {
    return then_ms == kNever ? 0 : unix_ms - since(then_ms);
  }
  // Makes an address from ports as the bus carries them (NodeAddress::first_port()).
  NodeAddress address_of(Bytes ip, uint16_t bus_port, uint16_t first, uint16_t other = 0) const {
    NodeAddress address = {.ip = std::string(ip), .bus_port = bus_port};
    address.set_ports(settings.has_tls, first, other);
    return address;
  }
  // Returns true if `due_ms` has come. Otherwise it schedules a tick for that time.
  bool is_due(int64_t due_ms) {
    if (due_ms > now_ms) tick_at(due_ms);
    return due_ms <= now_ms;
  }
  void tick_at(int64_t due_ms) { next_tick_ms = std::min(next_tick_ms, due_ms); }

  int64_t random_below(uint64_t limit) { return static_cast<int64_t>(random() % limit); }
  // Returns an id that no node in the table has, even if a peer has guessed the random seed.
  std::string random_id() {
    std::string id(kNodeIdBytes, '0');
    do {
      for (char& digit : id) digit = "0123456789abcdef"[random_below(16)];
    } while (members.find_any(id) != nullptr);
    return id;
  }

  // Reports a change that commands must see, but that nodes.conf does not keep.
  void changed_view() { has_changed = actions->changes_view = true; }
  // Reports a change that must also be saved in nodes.conf.
  void changed() {
    changed_view();
    actions->saves = true;
  }
  // Sets or clears a scaling_flag of this node, and announces a change to all other nodes.
  void show(uint8_t flag, bool on) {
    if (myself().shows(flag) == on) return;
    myself().scaling_flags ^= flag;
    has_changed = announces = true;
  }
  // Adds a line to the server log.
  void note(std::string text, log::Level level = log::Level::kNotice) const {
    action::Log& line = actions->logs.emplace_back();
    line.level = level;
    line.text = std::move(text);
  }
  void warn(std::string text) const { note(std::move(text), log::Level::kWarning); }
};

}  // namespace cobnut::cluster
