// The inputs of BusState::step(), and the actions that it returns. All of them are plain data.
// Times are read from the monotonic clock.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/log.h"
#include "cluster/backups/fitness.h"
#include "cluster/backups/gate.h"
#include "cluster/bus_message.h"
#include "cluster/key_migration/slot_control.h"
#include "cluster/safeguards.h"
#include "config/seeds.h"
#include "replication/replica/master_identity.h"
#include "server_state/announced_address.h"
#include "server_state/backup_state.h"
#include "server_state/cluster_state.h"
#include "server_state/cluster_view.h"
#include "server_state/failover_group.h"
#include "server_state/slot_migrations.h"
#include "shard/slot_states.h"

namespace cobnut::cluster {

using LinkId = uint64_t;  // identifies a connection between nodes; never 0, and never reused
constexpr int64_t kForever = INT64_MAX;

// Holds the times since which two ports of a member have not answered. kForever means that the port
// answers.
struct SilentPorts {
  int64_t port_ms = kForever, master_port_ms = kForever;
};

// The options of a member of a failover group.
struct FailoverSettings {
  std::vector<Seed> peers;  // failover-peers, which is empty in a cluster
  bool only_votes = false;
  size_t backup_count = 0;  // 0 stands for the default, which depends on the number of members
  uint16_t sentinel_port = 0, master_port = 0;
  admin_request::ReplicaOf replicaof;  // The option replicaof. It is used only at the start.
  // A secret by which this member's master-port recognizes the other members (PeerView::token). It
  // has the form of a node id.
  std::string token;
  bool gives_way = true;  // failover-on-fault
  uint32_t priority = 0;  // replica-priority. Among equal copies, the lowest one leads.
  AnnouncedAddress announced;
  bool implies_master_port = false;  // The operator has not asked for it, so nobody judges it.
};

// The settings of the bus. They come from the cluster-* options and from the switches of DEBUG.
struct BusSettings {
  static constexpr int kDropNone = -1, kDropAll = -2;

  std::string announced_ip;  // empty: the node learns its IP from its links
  std::string hostname, name;
  std::vector<Seed> seeds;
  FailoverSettings failover;
  uint64_t zone = 0;  // the checksum of availability-zone, or 0 if it is not set
  std::vector<FollowedMap> followed_maps;         // only in a cluster
  uint16_t port = 0, bus_port = 0, tls_port = 0;  // the ports that are announced to other nodes
  bool has_tls = false, replicates_with_tls = false;
  int64_t node_timeout_ms = 15'000;
  int64_t ping_interval_ms = 0;  // 0 stands for half of the node timeout
  int64_t manual_failover_timeout_ms = 5'000;
  int64_t shutdown_timeout_ms = 10'000;
  int64_t forget_s = 60;  // cluster-blacklist-ttl
  int64_t replica_validity_factor = 10;
  int64_t replica_ping_period_s = 10;  // repl-ping-replica-period
  int64_t migration_barrier = 1;
  int64_t backup_count = 0, async_backup_count = 0;
  int64_t min_backup_count = -1;        // -1 stands for the default (backups/floor.h)
  int64_t min_replicas_to_write = 0;    // It is 0 while that option is not in force.
  int64_t failover_after_ms = 0;        // the option failover-after, or 0 if it is off
  bool dissolves_unbacked_sets = true;  // It is false if backup-count is only implied.
  bool allows_replica_migration = true;
  bool requires_full_coverage = true;
  bool replica_no_failover = false;

  int dropped_type = kDropNone;  // For DEBUG: received messages of this type are dropped.
  bool closes_link_on_drop = false;
  bool pings_at_random = true;

  Safeguard left_out = Safeguard::kNone;  // a rule that only the simulator turns off
  bool keeps(Safeguard safeguard) const { return safeguard != left_out; }
};

namespace input {
// A member of a failover group gets this input first, so that it votes while it loads its data.
struct Load {};

// Reports that the data are loaded. This is the first input of a node in a cluster.
struct Start {
  std::vector<uint16_t> slots_with_keys;
  CopyInfo copy;
  bool is_snapshot = false;  // the data are from a log snapshot, so they may be of any age
  bool has_keys = false;     // Only a failover group sets it, in place of `slots_with_keys`.
};
// Reports a shutdown after which the disk has all of the data. It is the last input.
struct End {};
// Drives the timers, and reports the state of replication. It is due at BusState::next_tick_ms(),
// and may come earlier.
struct Tick {
  // The replication offset. A replica reports 0 until it has been linked to its current master.
  uint64_t offset = 0;
  // How long the link to the master has been down. It is 0 while the link is up, and kForever if
  // the link to this master has never been up.
  int64_t link_down_ms = 0;
  bool has_keys = false;
  bool replaces_keys = false;  // A full sync is being loaded, so the old keys are gone.
  bool syncs = false;          // A snapshot is being received or loaded.
  CopyInfo copy;
  size_t migrations_active = 0;      // the number of atomic slot migrations from or to this node
  bool wants_master_pinged = false;  // replication waits for Actions::master_answer

  // -- Only in a failover group
  bool is_loading = false;  // Start has not come yet, so the fields above are not set.
  std::string history;      // the replication id of the data
  uint64_t history_offset = 0;
  std::shared_ptr<const std::map<std::string, uint64_t>> fingerprints;  // may be nullptr
  Fitness fitness = Fitness::kUnknown;
  // So many replicas get a full sync from this master, or have sent something in the last
  // kReplicaSilenceMs.
  size_t replicas_heard = 0;
  std::map<std::string, SilentPorts> silent_ports;  // by node id
  bool save_would_fail = false;                     // A probe of the disk of nodes.conf says so.
};
// Reports that a connection that Actions::connects asked for is now open.
struct Connected {
  LinkId link;
  // If the link has dialed a name in failover-peers, it leads to this address.
  std::string ip = {};
};
// Reports that another node has opened a link. `link` comes from BusState::new_link_id().
struct Accepted {
  LinkId link;
  std::string peer_ip, own_ip;
};
// Reports that a link broke or could not be opened. A link that Actions::closes has closed needs no
// such input.
struct Closed {
  LinkId link;
};
// Reports how the login of an outgoing link has ended. It comes before Connected or Closed.
struct LoginEnded {
  std::string host;  // as failover-peers spells it
  uint16_t bus_port = 0;
  bool is_accepted = false;
  std::string refusal;  // why the server there has refused; empty if no member has answered
};
struct Received {
  LinkId link;
  const BusMessage* message;  // nullptr if only a part of a long message has arrived
};
struct Admin {
  uint64_t ticket;  // identifies the request; its action::Answer carries the same ticket
  AdminRequest request;
};
// Reports that a client of this node has run PUBLISH or SPUBLISH.
struct Publish {
  bool is_sharded;
  Publication publication;
};
// Reports that all threads obey Actions::pause_writes_until_ms, so this replication offset is
// final.
struct WritesPaused {
  uint64_t offset;
};
// Reports the addresses that one of Actions::look_ups has found. A failed look-up has no input.
struct LookedUp {
  Seed seed;
  std::vector<std::string> ips;
};
// Reports that the process is about to end. It waits for Actions::may_stop.
struct Stop {
  bool fails_over = false;  // A replica shall take over, even if neither seeds nor backups are set.
};
// Reports whether the save of nodes.conf has succeeded. After a failure the node neither votes nor
// asks for votes, and tries to save again once a second.
struct Saved {
  bool ok;
  int64_t took_ms = 0;
};
}  // namespace input

using Input = std::variant<input::Load, input::Start, input::End, input::Tick, input::Connected,
                           input::Accepted, input::Closed, input::Received, input::Admin,
                           input::Publish, input::WritesPaused, input::LookedUp, input::Stop,
                           input::Saved, BusSettings, input::LoginEnded>;

namespace action {
struct Log {
  log::Level level;
  std::string text;  // has only printable characters
};
struct Connect {
  LinkId link;
  std::string ip;  // a peer may also announce a hostname here
  uint16_t bus_port;
  std::string seed_host = {};  // the name that was resolved to `ip`, or empty if there is none
};
// Delivers a published message to the subscribers of this node.
struct Deliver {
  bool is_sharded;
  std::string channel, message;
};
using SetSlot = SlotChange;  // At the start, all slots are kElsewhere.
struct SetRole {
  bool is_master;
  std::string master_ip;  // empty: the master's address is not known yet
  uint16_t master_port = 0;
  // The node was reset, so it drops all keys and the other data of its replica set.
  bool drops_keys = false;
  // Gates (backups/gate.h) with a lower number were meant for the previous role, and are ignored.
  // It is 0 if there were no gates.
  uint64_t first_gate = 0;
  // The id of the only node from which this one accepts data. It is empty for a plain replica,
  // which follows a server outside of its failover group.
  std::string master_id;
  bool changes_replica_set =
      false;  // the data are those of another replica set than the new master's
  // These tell how a new master got its role. `has_backups` means an election among synchronous
  // replicas. `was_handed_over` means that it has caught up with a paused master.
  bool has_backups = false, was_handed_over = false;
};
// Writes a roster, the list of in-sync copies, into the replication stream.
struct WriteRoster {
  std::shared_ptr<const Roster> roster;
  bool is_first;  // This is the first roster of its epoch, so no write may precede it.
  // No election has preceded this roster, so another master may have led in the meantime. The
  // replies that still wait for backups become errors.
  bool gives_up_writes = false;
};
// Writes the replica set's record of its slots into the replication stream.
struct WriteSlots {
  std::shared_ptr<const SlotRecord> record;
  uint64_t number;  // CopyInfo::slot_writes_answered reaches it when the write is acknowledged
};
// Tells the loops whether they may serve commands, and until when.
struct Serve {
  bool is_down = true;
  // The lease ends at this time. From then on, commands with keys and their replies wait.
  int64_t until_ms = kForever;
  // This master has restarted without keys. A full sync from it would wipe the replica that should
  // take over.
  bool refuses_replicas = false;
  // A manual failover may have replaced this master, although it has its lease.
  bool may_be_replaced = false;
  bool lacks_maps = false;  // Another master follows or mirrors a map, and this node does not.
  bool operator==(const Serve&) const = default;
};
struct Send {
  LinkId link;  // it may have closed meanwhile
  std::shared_ptr<const std::string> bytes;
  bool is_publication;  // This is a pub/sub message, so other messages may overtake it.
};
struct Answer {
  uint64_t ticket;
  bool is_error;
  std::string text;  // one line, such as "OK", "BUMPED 7" or "ERR Unknown node x"
};
}  // namespace action

// Collects what one or more steps have decided. The four stages are performed in order. Stages 2 to
// 4 also wait until those of all earlier Actions are done.
struct Actions {
  // -- 1. These are performed at once.
  std::vector<action::Log> logs;
  std::vector<action::Connect> connects;
  std::vector<LinkId> closes;
  std::vector<action::Deliver> deliveries;
  std::vector<Seed> look_ups;
  std::optional<BackupStats> backups;      // for INFO
  std::optional<NodeReadiness> readiness;  // for /health/ready
  std::optional<replication::MasterAnswer> master_answer;
  std::shared_ptr<const GroupView> group;  // nullptr if there is no new view
  std::map<NodeId, Fitness> fitness;       // It comes with `group`, for each member that is heard.
  bool has_equal_replicas = false;  // So does this: the others have the same replica-priority.
  std::string refusal;              // If it is not empty, the process must end for this reason.
  bool changes_view = false;  // The view has changed in more than times, offsets and counters.

  // -- 2. These are applied to the shards, before the disk or another node learns of them.
  std::optional<action::SetRole> role;
  std::vector<action::SetSlot> slots;  // If a slot has several entries, the last one counts.
  // This record is written before the roster, and before keys are dropped.
  std::optional<action::WriteSlots> slot_record;
  std::optional<action::WriteRoster> roster;

  // -- 3. nodes.conf is written and synced. If that fails, the links of `sends` are closed and
  // nothing is sent, and the answers become errors.
  bool saves = false;

  // -- 4. Clients and other nodes learn of the change.
  std::optional<Gate> gate;  // It tells replication what it may do, unless the save has failed.
  std::optional<action::Serve> serve;
  std::optional<int64_t> pause_writes_until_ms;  // 0 ends the pause
  std::vector<action::Send> sends;
  std::vector<action::Answer> answers;
  std::optional<ExportRequest> slot_export;  // starts an atomic migration of these slots
  bool may_stop = false;
  bool is_last_copy = false;  // Set with `may_stop` if no other node is known to have the keys.
};

}  // namespace cobnut::cluster
