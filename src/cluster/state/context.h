// The state that all rules of BusState share, and the step that is under way. The bus thread owns
// it.
//
// A rule changes the tables and says so by changed(). At the end of the step, BusState works out
// what follows for the shards, for replication and for clients.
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

// What a master knows about the slots of its replica set, beyond the table. A replica has none of
// it.
struct OwnershipState {
  SlotRecord record;         // the newest; the data get it at the end of the step
  uint64_t version = 0;      // rises with each change of `record`
  bool needs_write = false;  // also if it has not changed: then the write proves that it leads
  uint64_t writes = 0;       // the number of the last action::WriteSlots

  std::set<NodeId> rivals;   // masters of other replica sets whose claims would take held slots
  bool wants_epoch = false;  // this master takes a new epoch, once it has proved that it leads
  // Open slots of the record whose other replica set is not in the table. They are not served
  // meanwhile.
  SlotsByPeer unknown_targets, unknown_sources;

  void changed() {
    version++;
    needs_write = true;
  }
};

struct LinkEnds {
  Node* node = nullptr;         // nullptr: a stranger has opened the link
  std::string peer_ip, own_ip;  // only for inbound links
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
  std::map<NodeId, WitnessedReplicaSet> witnessed;  // by the ids of replica sets; at most kNodesMax
  BusMessageCounts sent{}, received{};

  input::Tick replication;     // from the last tick
  int64_t synced_ms = kNever;  // when this replica last had a link to its master, at any address
  // The same for the master that a failover has replaced. It counts until the new link is up.
  int64_t synced_before_failover_ms = kNever;
  std::optional<uint64_t> paused_offset;  // writes have stopped there, for CLUSTER FAILOVER
  std::optional<NodeId> next_master;      // it has taken the last slot of this master
  // The replica that has replaced this master without taking all of its slots, and when.
  NodeId successor;
  int64_t replaced_ms = kNever;
  int64_t unknown_owner_ms = kNever;  // when an UPDATE has last named a node that is not known
  int64_t moved_ms = kNever;          // when a slot migration of this replica set may last have run
  bool wants_to_lead = false;         // a manual failover of this replica runs
  // Whether this replica has all that its paused master has written, and whether it has won an
  // election by the rule of backups. The next change of role resets both.
  bool has_caught_up = false, has_won_with_backups = false;
  bool is_down = true;
  bool is_loading = false;  // between the inputs Load and Start
  bool can_save = true;
  int64_t save_ms = 0;          // the longest of the last few saves
  bool has_learned_ip = false;  // since the start
  int64_t next_tick_ms = 0;

  // -- the current step
  int64_t now_ms = 0, unix_ms = 0;
  Actions* actions = nullptr;
  bool has_changed = false;
  bool announces = false;  // all nodes get a PONG at its end
  bool drops_all_keys = false;
  std::vector<uint16_t> lost_slots;  // their keys are dropped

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
  // Whether the time has come. If not, a tick will come at that time.
  bool is_due(int64_t due_ms) {
    if (due_ms > now_ms) tick_at(due_ms);
    return due_ms <= now_ms;
  }
  void tick_at(int64_t due_ms) { next_tick_ms = std::min(next_tick_ms, due_ms); }

  int64_t random_below(uint64_t limit) { return static_cast<int64_t>(random() % limit); }
  // No node has it, also if a peer has guessed the seed.
  std::string random_id() {
    std::string id(kNodeIdBytes, '0');
    do {
      for (char& digit : id) digit = "0123456789abcdef"[random_below(16)];
    } while (members.find_any(id) != nullptr);
    return id;
  }

  void changed_view() { has_changed = actions->changes_view = true; }
  // The change also belongs into nodes.conf.
  void changed() {
    changed_view();
    actions->saves = true;
  }
  // Sets a scaling_flag of this node, and tells the others.
  void show(uint8_t flag, bool on) {
    if (myself().shows(flag) == on) return;
    myself().scaling_flags ^= flag;
    has_changed = announces = true;
  }
  void note(std::string text, log::Level level = log::Level::kNotice) const {
    action::Log& line = actions->logs.emplace_back();
    line.level = level;
    line.text = std::move(text);
  }
  void warn(std::string text) const { note(std::move(text), log::Level::kWarning); }
};

}  // namespace cobnut::cluster
