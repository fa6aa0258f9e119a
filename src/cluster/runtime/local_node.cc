#include "cluster/runtime/local_node.h"

#include <algorithm>
#include <bit>
#include <span>
#include <utility>

#include "acl/user_list.h"
#include "base/clock.h"
#include "base/format.h"
#include "base/sha1.h"
#include "cluster/key_migration/slot_control.h"
#include "cluster/runtime/replica_set_data.h"
#include "cluster/slot_migration/migration_record.h"
#include "config/option_table.h"
#include "server_state/server.h"
#include "server_state/stores.h"

namespace cobnut::cluster {
namespace {

// Uses the counters of INFO, which any thread may read.
bool database_has_keys(const Server& server, size_t db) {
  return std::ranges::any_of(server.shards.all(), [db](const Shard* shard) {
    return shard->keyspace.stats().databases[db].keys.get() > 0;
  });
}

// This runs at each tick, so it first checks `hint`, the shard that had a key the last time.
bool has_any_key(const Server& server, size_t& hint) {
  const auto has_key = [&] { return server.shards[hint]->keyspace.stats().keys.get() > 0; };
  if (has_key()) return true;
  if (server.sums.sizes().keys == 0) return false;
  for (hint = server.shards.size() - 1; hint > 0 && !has_key();) hint--;
  return true;
}

// Returns whether there are function libraries, search indexes or unsent writes to stores. A
// failover group must not lose these either, so it treats them like keys.
bool has_other_data(const Server& server) {
  return server.stores.unsent_keys() > 0 || !server.saving.libraries().empty() ||
         !server.search->stats().empty();
}

bool slot_has_keys(const Server& server, uint32_t slot) {
  return server.shards[server.shards.index_of_slot(slot)]->keyspace.reader(0).keys_in_slot(slot) >
         0;
}

bool slot_has_unsent_keys(const Server& server, uint32_t slot) {
  return !server.shards[server.shards.index_of_slot(slot)]->outbox.keys_in_slot(slot).empty();
}

// Returns whether an outbox has acknowledged writes that this node can still send to a store.
bool has_unsent_keys(const Server& server) {
  const auto is_served = [&](const auto& named) {
    return server.cluster.slots.state(slot_of(named.second.position)) != SlotState::kElsewhere;
  };
  return server.stores.unsent_keys() > 0 &&
         std::ranges::any_of(server.shards, [&](const Shard* shard) {
           return std::ranges::any_of(shard->outbox.entries(), is_served);
         });
}

bool has_migration_record(const Server& server, uint32_t slot) {
  return std::ranges::any_of(server.replica_set_records.all(MigrationRecord::kPrefix),
                             [&](const auto& named) {
                               const std::optional<MigrationRecord> record =
                                   read_migration_record(named.first, named.second);
                               return record && record->slots[slot];
                             });
}

// ---- Fingerprints. Users, options and maps are not replicated. So the members of a failover group
// compare checksums of them, and report where they differ.

// These options matter at every member, also at one that only votes.
constexpr Bytes kOptionsOfGroup[] = {"cluster-node-timeout", "sentinel-master-name",
                                     "sentinel-requirepass", "cluster-require-secret",
                                     "keep-settings"};

// After a failover, a difference in these options changes what clients see, or what they can lose.
// Options that depend on the machine, such as threads, ports and paths, are left out.
constexpr Bytes kOptionsOfData[] = {
    // These decide which data are kept.
    "appendonly", "appendfsync", "save", "backup-count", "async-backup-count",
    "fail-on-indeterminate", "min-replicas-to-write", "min-replicas-max-lag", "archive-url",
    "archive-keep", "archive-interval", "pops-wait-for-backups", "min-backup-count",
    "failover-on-fault", "failover-on-busy",
    // These decide how much fits.
    "maxmemory", "maxmemory-policy", "maxmemory-clients", "tier-size", "databases", "maxclients",
    "proto-max-bulk-len", "client-query-buffer-limit", "client-output-buffer-limit",
    // These decide how commands and connections behave.
    "notify-keyspace-events", "timeout", "busy-reply-threshold", "script-keys", "redis-version",
    "search-default-dialect", "replica-read-only", "protected-mode", "tls-auth-clients"};

uint64_t fingerprint_of_text(Bytes text) {
  return std::byteswap(load_as<uint64_t>(reinterpret_cast<const char*>(sha1(text).data())));
}

// A User never changes, so an equal list of pointers means that the last result still holds.
uint64_t fingerprint_of_users(acl::UserList users) {
  thread_local acl::UserList last_users;
  thread_local uint64_t last_fingerprint = 0;
  if (users == last_users) return last_fingerprint;
  last_fingerprint = 0;
  for (const auto& [name, user] : users)
    last_fingerprint += fingerprint_of_text(acl::user_line(*user));
  last_users = std::move(users);
  return last_fingerprint;
}

// A size that is given as a percentage of the memory is hashed as it is written, because the memory
// of similar machines differs by a few pages.
void add_option_fingerprints(const Options& options, std::span<const Bytes> names,
                             Fingerprints& fingerprints) {
  for (const Bytes name : names)
    fingerprints.emplace(name, fingerprint_of_text(option_file_text(options, *find_option(name))));
}

// It waits for no shard. A member that only votes has fewer entries, so only those that both
// members have are compared.
Fingerprints fingerprints_of(Server& server) {
  const OptionsReadGuard reads(server.options, PublishedOptions::Other::kBus);
  const Options& options = server.options.current();
  Fingerprints fingerprints;
  add_option_fingerprints(options, kOptionsOfGroup, fingerprints);
  if (options.keep_settings) fingerprints[kSharedSettings] = server.settings.fingerprint.load();
  if (options.failover_vote_only) return fingerprints;
  add_option_fingerprints(options, kOptionsOfData, fingerprints);
  fingerprints["users"] = fingerprint_of_users(server.users.all());
  fingerprints["maps"] = fingerprint_of_text(server.maps.digest());
  return fingerprints;
}

}  // namespace

void LocalNode::take_role(const ClusterView* saved, const Options& options) {
  Replication& replication = *server_.replication.replication;
  const NodeView* const master =
      saved != nullptr ? saved->find(saved->myself().master_id) : nullptr;
  const bool tls = server_.tls.get().replication != nullptr;
  const bool has_slots = saved != nullptr && !saved->myself().slots.empty();
  if (master != nullptr) {
    replication.follow_node(master->id, options.failover_vote_only ? "" : master->ip,
                            master->port_for(tls));
  } else if (!options.replicaof.empty() && !has_slots) {
    replication.follow_node("", "", 0);  // It gets the address when the bus has asked the peers.
  }
}

// ---- all shards are held

Result<input::Start> LocalNode::scan_keys() const {
  if (server_.cluster.group != nullptr)
    return input::Start{.has_keys = server_.sums.sizes().keys > 0 || has_other_data(server_)};
  const auto databases = static_cast<size_t>(server_.shards[0]->keyspace.databases());
  for (size_t db = 1; db < databases; db++) {
    if (!database_has_keys(server_, db)) continue;
    return Error{
        formatted("database {} has keys, but a cluster has only database 0: start with "
                  "cluster-enabled no, and move or delete them",
                  db)};
  }
  input::Start start;
  for (uint32_t slot = 0; slot < kSlots; slot++) {
    if (slot_has_keys(server_, slot)) start.slots_with_keys.push_back(static_cast<uint16_t>(slot));
  }
  return start;
}

void LocalNode::note_keys(AdminRequest& request) const {
  if (auto* const set = std::get_if<admin_request::SetSlot>(&request)) {
    // An import may find keys, except for the old ones that an atomic migration has yet to drop.
    const bool is_import = set->how == admin_request::SetSlot::How::kImporting;
    set->has_keys = slot_has_keys(server_, set->slot) &&
                    (!is_import || has_migration_record(server_, set->slot));
    set->has_keys |= !is_import && slot_has_unsent_keys(server_, set->slot);
    set->awaits_fence = server_.stores.awaits_fence();
    return;
  }
  const auto note = [&](auto& any) {
    if constexpr (requires { any.has_keys; })
      any.has_keys = database_has_keys(server_, 0) || has_unsent_keys(server_);
  };
  std::visit(note, request);
}

void LocalNode::begin_change(const LocalChange& change, Effects* effects) {
  const std::optional<action::SetRole>& role = change.role;
  if (role && role->is_master) {
    server_.stores.note_promotion(role->was_handed_over ? Succession::kAll
                                  : role->has_backups   ? Succession::kBacked
                                                        : Succession::kSome);
    server_.replication.replication->lead();
  }
  if (role && (role->drops_keys || role->changes_replica_set))
    drop_replica_set_data(server_, effects);
}

// The slots change while this server is a master: after a promotion, and before a demotion.
void LocalNode::end_change(const LocalChange& change, Effects* effects) {
  Replication& replication = *server_.replication.replication;
  const std::optional<action::SetRole>& role = change.role;
  if (!change.slots.empty()) change_slots(server_, change.slots, effects);
  if (!role) return;
  if (!role->is_master)
    replication.follow_node(role->master_id, role->master_ip, role->master_port);
  // A partial resync with the former replica set would not bring back the dropped data.
  if (role->changes_replica_set) replication.forget_history();
  server_.stores.resume_waiting();  // writes that wait for a drain are redirected now
}

// No key expires during the pause, because that would advance the replication offset.
void LocalNode::pause_writes(bool pauses) {
  const bool leaves_expiry_to_master =
      pauses || server_.replication.is_replica.load() || server_.pauses.has(PauseReason::kFailover);
  for (Shard* shard : server_.shards)
    shard->keyspace.leave_expiry_to_master(leaves_expiry_to_master);
  if (pauses) server_.stores.batches.begin_wait(monotonic_clock_ms());
  if (pauses) return server_.pauses.begin(PauseReason::kClusterFailover);
  server_.pauses.end(PauseReason::kClusterFailover);
  server_.resume_clients();
}

// ---- the bus thread

input::Tick LocalNode::info(int64_t now_ms) {
  const uint64_t epoch = server_.replication.role_epoch.load();
  const ReplicationStats now = server_.replication.replication->stats();
  const bool replaces_keys = server_.lifecycle.is_replacing();
  if (std::exchange(role_epoch_, epoch) != epoch || replaces_keys) link_was_up_ms_.reset();
  if (now.link == LinkState::kConnected) link_was_up_ms_ = now_ms;
  input::Tick tick = {.offset = static_cast<uint64_t>(now.offset),
                      .has_keys = has_any_key(server_, shard_with_key_)};
  if (server_.cluster.group != nullptr) {
    tick.has_keys = tick.has_keys || has_other_data(server_);
    tick.history = now.id;
    tick.history_offset = tick.offset;
    tick.fingerprints = fingerprints(now_ms);
    tick.replicas_heard = std::ranges::count_if(now.replicas, [](const ReplicaStats& replica) {
      return !replica.has_keys() || replica.silent_ms < kReplicaSilenceMs;
    });
  }
  if (now.link == LinkState::kNone) return tick;
  if (!link_was_up_ms_) tick.offset = 0;
  tick.link_down_ms = link_was_up_ms_ ? now_ms - *link_was_up_ms_ : kForever;
  tick.replaces_keys = replaces_keys;
  tick.syncs = replaces_keys || now.link == LinkState::kSync;
  tick.wants_master_pinged = now.awaits_bus;
  return tick;
}

std::shared_ptr<const Fingerprints> LocalNode::fingerprints(int64_t now_ms) {
  constexpr int64_t kRenewMs = 1000;
  const uint64_t settings = server_.settings.fingerprint.load();
  const bool has_new_settings = std::exchange(fingerprinted_settings_, settings) != settings;
  if (fingerprints_ == nullptr || has_new_settings || now_ms - fingerprinted_ms_ >= kRenewMs) {
    fingerprints_ = std::make_shared<const Fingerprints>(fingerprints_of(server_));
    fingerprinted_ms_ = now_ms;
  }
  return fingerprints_;
}

}  // namespace cobnut::cluster
