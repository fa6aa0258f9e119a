// What goes into a step of BusState, and what comes out. All of it is plain data. Times are those
// of the monotonic clock.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/log.h"
#include "cluster/backups/gate.h"
#include "cluster/bus_message.h"
#include "cluster/safeguards.h"
#include "config/seeds.h"
#include "replication/replica/master_identity.h"
#include "server_state/backup_state.h"
#include "server_state/cluster_state.h"
#include "server_state/cluster_view.h"
#include "server_state/failover_group.h"
#include "server_state/slot_migrations.h"
#include "shard/slot_states.h"

namespace cobnut::cluster {

using LinkId = uint64_t;  // never 0, and never used twice
constexpr int64_t kForever = INT64_MAX;

// The options of a member of a failover group.
struct FailoverSettings {
  std::vector<Seed> peers;  // failover-peers, which is empty in a cluster
  bool only_votes = false;
  size_t backup_count = 0;  // 0 stands for the default, which depends on the number of members
  uint16_t sentinel_port = 0, master_port = 0;
  admin_request::ReplicaOf replicaof;  // It counts only at the start.
  std::string token;                   // See PeerView::token. It has the form of a node id.
};

// The options named cluster-*, and the switches of DEBUG.
struct BusSettings {
  static constexpr int kDropNone = -1, kDropAll = -2;

  std::string announced_ip;  // empty: the node learns its IP from its links
  std::string hostname, name;
  std::vector<Seed> seeds;
  FailoverSettings failover;
  uint64_t zone = 0;                              // as in BusMessage
  uint16_t port = 0, bus_port = 0, tls_port = 0;  // as they are announced
  bool has_tls = false, replicates_with_tls = false;
  int64_t node_timeout_ms = 15'000;
  int64_t ping_interval_ms = 0;  // 0: half of the node timeout
  int64_t manual_failover_timeout_ms = 5'000;
  int64_t shutdown_timeout_ms = 10'000;
  int64_t forget_s = 60;  // cluster-blacklist-ttl
  int64_t replica_validity_factor = 10;
  int64_t replica_ping_period_s = 10;  // repl-ping-replica-period
  int64_t migration_barrier = 1;
  int64_t backup_count = 0, async_backup_count = 0;
  int64_t failover_after_ms = 0;  // 0: never
  bool allows_replica_migration = true;
  bool requires_full_coverage = true;
  bool replica_no_failover = false;

  int dropped_type = kDropNone;  // messages of this type are not read
  bool closes_link_on_drop = false;
  bool pings_at_random = true;

  Safeguard left_out = Safeguard::kNone;  // only the simulator sets it
  bool keeps(Safeguard safeguard) const { return safeguard != left_out; }
};

namespace input {
// A member of a failover group gets this input first, so that it votes while it loads its data.
struct Load {};

// The data are loaded. This is the first input of a node in a cluster.
struct Start {
  std::vector<uint16_t> slots_with_keys;
  CopyInfo copy;
  bool is_snapshot = false;  // the data are from a log snapshot, so they may be of any age
  bool has_keys = false;     // Only a failover group sets it, in place of `slots_with_keys`.
};
// The last input of a server whose disk has all of its data.
struct End {};
// It is due at BusState::next_tick_ms(), and may come earlier. It brings the state of replication.
struct Tick {
  uint64_t offset = 0;  // a replica: what it has applied of its present master's stream, else 0
  int64_t link_down_ms = 0;  // for how long; 0: it is up; kForever: it never was, to this master
  bool has_keys = false;
  bool replaces_keys = false;  // a full sync is loaded, so the old keys are gone
  bool syncs = false;          // a snapshot arrives, or is loaded
  CopyInfo copy;
  size_t migrations_active = 0;      // atomic migrations of slots, from or to this node
  bool wants_master_pinged = false;  // replication waits for Actions::master_answer

  // -- Only in a failover group
  bool is_loading = false;  // Start has not come yet, so the fields above say nothing.
  std::string history;      // the replication id of the data
  uint64_t history_offset = 0;
  std::shared_ptr<const std::map<std::string, uint64_t>> fingerprints;  // may be nullptr
};
// A link of Actions::connects is open now.
struct Connected {
  LinkId link;
};
// Another node has opened a link. Its id is from BusState::new_link_id().
struct Accepted {
  LinkId link;
  std::string peer_ip, own_ip;
};
// A link broke, or could not be opened. Links of Actions::closes need no such input.
struct Closed {
  LinkId link;
};
struct Received {
  LinkId link;
  const BusMessage* message;  // nullptr: only a part of a long message has come
};
struct Admin {
  uint64_t ticket;  // its answer has the same
  AdminRequest request;
};
// PUBLISH or SPUBLISH of a client of this node.
struct Publish {
  bool is_sharded;
  Publication publication;
};
// The pause of Actions::pause_writes_until_ms holds on all threads, so this offset is final.
struct WritesPaused {
  uint64_t offset;
};
// The addresses of one of Actions::look_ups. A look-up that fails needs no input.
struct LookedUp {
  Seed seed;
  std::vector<std::string> ips;
};
// The process is about to end, and waits for Actions::may_stop.
struct Stop {
  bool fails_over = false;  // even without seeds and backups
};
// The outcome of Actions::saves. After a failure the node neither votes nor asks for votes, and
// tries to save once a second.
struct Saved {
  bool ok;
  int64_t took_ms = 0;
};
}  // namespace input

using Input =
    std::variant<input::Load, input::Start, input::End, input::Tick, input::Connected,
                 input::Accepted, input::Closed, input::Received, input::Admin, input::Publish,
                 input::WritesPaused, input::LookedUp, input::Stop, input::Saved, BusSettings>;

namespace action {
struct Log {
  log::Level level;
  std::string text;  // printable
};
struct Connect {
  LinkId link;
  std::string ip;  // a peer may also announce a hostname here
  uint16_t bus_port;
  std::string seed_host = {};  // the name that `ip` was looked up for; empty: none
};
// A message for the subscribers of this node.
struct Deliver {
  bool is_sharded;
  std::string channel, message;
};
struct SetSlot {
  uint16_t slot;
  SlotState state;  // at the start, all slots are kElsewhere
  bool drops_keys;  // another master has taken the slot; if it was migrating, they are sent on
};
struct SetRole {
  bool is_master;
  std::string master_ip;  // empty: the master's address is not known yet
  uint16_t master_port = 0;
  bool drops_keys = false;  // all of them, with the side data of the group: the node was reset
  uint64_t first_gate = 0;  // earlier gates were meant for the role before; 0: there were none
  std::string master_id;    // Only this node may send data. A plain replica has none.
  bool changes_replica_set = false;  // the data are those of another group than the new master's
  // A new master may have won by the rule of backups, or have caught up with a paused master.
  bool has_backups = false, was_handed_over = false;
};
struct WriteRoster {
  std::shared_ptr<const Roster> roster;
  bool is_first;  // it begins its epoch, so no write may come before it
  // It follows no election, so another master may have led meanwhile. Replies that wait are lost.
  bool gives_up_writes = false;
};
struct WriteSlots {
  std::shared_ptr<const SlotRecord> record;
  uint64_t number;  // CopyInfo::slot_writes_answered reaches it when the write is acknowledged
};
struct Serve {
  bool is_down = true;
  int64_t until_ms = kForever;  // from then on, commands with keys and their replies wait
  // This master has come back empty. A full sync would wipe the replica that should take over.
  bool refuses_replicas = false;
  // A manual failover may have replaced this master, although it has its lease.
  bool may_be_replaced = false;
  bool operator==(const Serve&) const = default;
};
struct Send {
  LinkId link;  // it may have closed meanwhile
  std::shared_ptr<const std::string> bytes;
  bool is_publication;  // other messages may overtake it
};
struct Answer {
  uint64_t ticket;
  bool is_error;
  std::string text;  // one line, such as "OK", "BUMPED 7" or "ERR Unknown node x"
};
}  // namespace action

// Several steps may add to one Actions. Its stages are done in their order, and stages 2 to 4 only
// after those of all earlier Actions.
struct Actions {
  // -- 1. At once.
  std::vector<action::Log> logs;
  std::vector<action::Connect> connects;
  std::vector<LinkId> closes;
  std::vector<action::Deliver> deliveries;
  std::vector<Seed> look_ups;
  std::optional<BackupStats> backups;      // for INFO
  std::optional<NodeReadiness> readiness;  // for /health/ready
  std::optional<replication::MasterAnswer> master_answer;
  std::shared_ptr<const GroupView> group;  // nullptr if there is no new view
  std::string refusal;        // If it is not empty, the process must end for this reason.
  bool changes_view = false;  // in more than times, offsets and counters

  // -- 2. The shards know first.
  std::optional<action::SetRole> role;
  std::vector<action::SetSlot> slots;             // the last entry for a slot counts
  std::optional<action::WriteSlots> slot_record;  // before the roster, and before keys are dropped
  std::optional<action::WriteRoster> roster;

  // -- 3. nodes.conf is written and synced. If that fails, the links of `sends` are closed in place
  // of sending, and the answers become errors.
  bool saves = false;

  // -- 4. Clients and other nodes learn of it.
  std::optional<Gate> gate;  // it is dropped if the save has failed
  std::optional<action::Serve> serve;
  std::optional<int64_t> pause_writes_until_ms;  // 0: the pause ends
  std::vector<action::Send> sends;
  std::vector<action::Answer> answers;
  std::optional<ExportRequest> slot_export;  // these slots begin to move
  bool may_stop = false;
  bool is_last_copy = false;  // with may_stop: no other node is known to have these keys
};

}  // namespace cobnut::cluster
