#include "cluster/slot_migration/server_host.h"

#include <algorithm>

#include "base/assert.h"
#include "base/clock.h"
#include "cluster/backups/roster.h"
#include "cluster/key_migration/key_migrator.h"
#include "cluster/key_migration/slot_control.h"
#include "cluster/slot_migration/incoming_keys.h"
#include "cluster/slot_migration/outgoing_keys.h"
#include "cluster/slot_migration/socket_link.h"
#include "executor/locks/shard_guard.h"
#include "replication/replica/slice_plan.h"

namespace cobnut::cluster {
namespace {

// Adds the shards that the source's next few requests need. Returns the size of those requests in
// bytes, or SIZE_MAX if the shards suffice for all that has arrived.
size_t add_shards_of_import(const Server& server, Bytes unread, ShardSet& needed) {
  constexpr size_t kRequestsMax = 256;  // a transaction is always taken to its end
  RequestParser parser;
  Arena arena;
  std::vector<Position> keys;
  size_t bytes = 0, requests = 0;
  for (bool in_transaction = false; requests < kRequestsMax || in_transaction; arena.reset()) {
    if (bytes == unread.size() || parser.next(unread.substr(bytes), {.bulk_bytes_max = UINT32_MAX},
                                              arena) != RequestParser::Outcome::kRequest)
      return SIZE_MAX;
    bytes += parser.consumed();
    const std::span<const Bytes> argv = parser.argv();
    if (argv.empty()) continue;
    requests++;
    if (const std::string step = step_of(argv); !step.empty() && step != "LIBRARY") continue;
    keys.clear();
    if (replication::add_streamed_keys(server, argv, keys) == replication::ShardScope::kAll) {
      needed.add_all();
      return SIZE_MAX;
    }
    for (const Position position : keys) needed.add(position);
    if (equal_ignore_case(argv[0], "multi")) in_transaction = true;
    if (equal_ignore_case(argv[0], "exec")) in_transaction = false;
  }
  return bytes;
}

}  // namespace

// A master that refuses replicas may lack keys. If it migrated its slots, that loss would become
// permanent.
bool ServerHost::leads(uint64_t role_epoch) const {
  return !stops_.load() && !server_.replication.is_replica.load() && !cluster_.refuses_replicas() &&
         server_.replication.role_epoch.load() == role_epoch;
}

// Returns the replica set to which the stored roster and slot record belong. The result is empty if
// neither exists, or if one of them belongs to this node's replica set.
std::string ServerHost::replica_set_of_data() const {
  const ReplicaSetRecords& records = server_.replica_set_records;
  std::vector<std::string> replica_sets;
  if (const std::optional<Roster> roster = read_roster(records.get(Roster::kRecordName)))
    replica_sets.push_back(roster->replica_set.text());
  if (const auto slots = read_slot_record(records.get(SlotRecord::kRecordName)))
    replica_sets.push_back(slots->replica_set.text());
  const bool is_own =
      replica_sets.empty() || std::ranges::count(replica_sets, view()->myself().replica_set_id) > 0;
  return is_own ? std::string() : replica_sets.front();
}

std::vector<MigrationRecord> ServerHost::all_records() const {
  std::vector<MigrationRecord> found;
  for (const auto& [name, value] : server_.replica_set_records.all(MigrationRecord::kPrefix)) {
    std::optional<MigrationRecord> record = read_migration_record(name, value);
    if (!record) continue;
    record->replica_set = server_.replica_set_records.get(
        std::string(MigrationRecord::kReplicaSetPrefix) + record->name);
    if (record->replica_set.empty()) record->replica_set = replica_set_of_data();
    found.push_back(std::move(*record));
  }
  return found;
}

SlotRecord ServerHost::slot_record() const {
  std::optional<SlotRecord> record =
      read_slot_record(server_.replica_set_records.get(SlotRecord::kRecordName));
  const bool is_ours = record && record->replica_set.bytes() == view()->myself().replica_set_id;
  return is_ours ? std::move(*record) : SlotRecord();
}

void ServerHost::run_locked(Effects* effects, const Job& job) {
  effects_ = effects;
  job();
  effects_ = nullptr;
}

void ServerHost::with_all_shards(const Job& job) { with_shards(server_.shards.all(), job); }

bool ServerHost::write(uint64_t role_epoch, const Job& job) {
  return write_to(server_.shards.all(), role_epoch, job);
}

// A role changes and a pause begins only while all shards are held, so holding any one shard
// prevents both. With a tier the job holds all shards, because it demotes from all of them.
bool ServerHost::write_slice(uint64_t role_epoch, const MigrationLink& link, const SliceJob& job) {
  Slice slice;
  ShardSet needed(server_.shards);
  if (server_.tier != nullptr) {
    needed.add_all();
  } else {
    const Bytes unread = static_cast<const SocketLink&>(link).unread_bytes();
    slice.bytes_max = add_shards_of_import(server_, unread, needed);
    needed.add_shard(0);
  }
  std::vector<Shard*> shards;
  needed.each([&](Shard& shard) { shards.push_back(&shard); });
  slice.shards = shards.size();
  return write_to(shards, role_epoch, [&] { job(slice); });
}

void ServerHost::with_shards(std::span<Shard* const> shards, const Job& job) {
  held_ = shards;
  post_with_shards(server_, shards, [&](Effects* effects) { run_locked(effects, job); }).wait();
  held_ = {};
}

bool ServerHost::write_to(std::span<Shard* const> shards, uint64_t role_epoch, const Job& job) {
  const auto may = [&] {
    return leads(role_epoch) && !server_.pauses_writes(monotonic_clock_ms());
  };
  if (!may()) return false;
  bool runs = false;
  with_shards(shards, [&] {
    runs = may();
    if (runs) job();
  });
  return runs;
}

bool ServerHost::store(const MigrationRecord& record) {
  ReplicaSetRecords& records = server_.replica_set_records;
  const std::string of_replica_set = std::string(MigrationRecord::kReplicaSetPrefix) + record.name;
  if (!records.set(effects_, of_replica_set, view()->myself().replica_set_id)) return false;
  if (records.set(effects_, std::string(MigrationRecord::kPrefix) + record.name, value_of(record)))
    return true;
  records.set(effects_, of_replica_set, {});
  return false;
}

void ServerHost::erase(const MigrationRecord& record) {
  for (const Bytes prefix : {MigrationRecord::kPrefix, MigrationRecord::kReplicaSetPrefix})
    server_.replica_set_records.set(effects_, std::string(prefix) + record.name, {});
}

void ServerHost::set_state(const SlotSet& slots, SlotState state) {
  std::vector<SlotChange> changes;
  for_each_slot(slots, [&](uint16_t slot) { changes.push_back({slot, state}); });
  if (!changes.empty()) change_slots(server_, changes, effects_);
}

bool ServerHost::drop_keys(const SlotSet& slots) {
  constexpr int64_t kDropUs = 500;
  const int64_t until_us = monotonic_clock_us() + kDropUs;
  bool is_empty = true;
  for (size_t i = 0; i < server_.shards.size(); i++) {
    const Keyspace& keyspace = server_.shards[i]->keyspace;
    std::vector<uint16_t>& lost = server_.cluster.lost[i];
    std::erase_if(lost, [&](uint16_t slot) { return slots[slot]; });
    for (uint32_t n = 0, slot = keyspace.first_slot(); n < keyspace.slot_count(); n++, slot++) {
      if (!slots[slot] || keyspace.reader(0).keys_in_slot(slot) == 0) continue;
      lost.push_back(static_cast<uint16_t>(slot));
      is_empty = false;
    }
  }
  for (size_t i = 0; i < server_.shards.size() && !is_empty; i++)
    drop_lost_keys(server_, i, effects_, until_us - monotonic_clock_us());
  return is_empty;
}

void ServerHost::set_closed(const SlotSet& slots, bool closed) {
  ASSERT(!closed || server_.shards.are_all_held());  // no command runs while slots close (I31)
  for_each_slot(slots, [&](uint16_t slot) { closed_[slot].store(closed); });
  closings_.fetch_add(closed ? 1 : -1);
  server_.cluster.migrator->count_closed(closed);
  if (!closed) server_.resume_clients();
}

void ServerHost::set_throttled(const SlotSet& slots, bool throttled) {
  for_each_slot(slots,
                [&](uint16_t slot) { server_.cluster.slots.set_throttled(slot, throttled); });
  throttles_ += throttled ? 1 : -1;
  server_.pauses.set(PauseReason::kTargetBehind, throttles_ > 0);
  if (!throttled) server_.resume_clients();
}

std::unique_ptr<MigrationLink> ServerHost::connect(const NodeView& target) {
  constexpr int64_t kConnectMs = 5000;
  const std::shared_ptr<const TlsContext> tls = server_.tls.get().cluster;
  return std::make_unique<SocketLink>(
      loop_, mailbox_,
      ConnectOptions{target.ip, target.port_for(tls != nullptr), source_address_, kConnectMs, tls});
}

std::unique_ptr<KeySender> ServerHost::send_keys(const SlotSet& slots, MigrationLink& link) {
  return std::make_unique<OutgoingKeys>(*this, slots, static_cast<SocketLink&>(link));
}

std::unique_ptr<KeyReceiver> ServerHost::receive_keys(const SlotSet& slots) {
  return std::make_unique<IncomingKeys>(*this, slots);
}

}  // namespace cobnut::cluster
