#include "store/follow/logged_age.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/numbers.h"
#include "base/quoting.h"
#include "rdb/crc64.h"
#include "server_state/stores.h"
#include "store/tenure.h"

namespace cobnut::store {
namespace {

constexpr int64_t kAgeRecordsPerBound = 8, kClockPauseMs = 250;
// a safety margin, since two clock readings are each truncated to milliseconds
constexpr int64_t kRoundingMs = 2;

// Returns true if a slot is migrating or being imported. The rows of such a slot may leave this
// node at any time.
bool has_open_slot(const Server& server) {
  for (uint32_t slot = 0; server.cluster.shows_slots() && slot < kSlots; slot++) {
    if (is_open_slot(server.cluster.slots.state(slot))) return true;
  }
  return false;
}

}  // namespace

void LoggedAge::tend() {
  const uint64_t role_epoch = server_.replication.role_epoch.load();
  if (!context_.store.source.is_sql() || !server_.lifecycle.has_data()) return;
  if (server_.replication.is_replica.load()) return date_as_replica();
  if (!server_.leads(monotonic_clock_ms())) return;
  const std::string record = server_.replica_set_records.get(mirror_.record_name);
  if (role_epoch != role_epoch_) {
    if (!record.empty() && mirror_.progress.now().may_inherit(role_epoch) &&
        !inherit(record, role_epoch))
      return;
    role_epoch_ = role_epoch;
    dated_.reset();
  }
  remove_after_moves(role_epoch);
  const std::optional<int64_t> as_of_ms = mirror_.progress.now().as_of_ms(role_epoch);
  const int64_t period_ms = context_.store.freshness.max_stale_ms.load() / kAgeRecordsPerBound;
  if (!as_of_ms && !record.empty()) remove_void_age(context_, role_epoch);
  const bool is_due = as_of_ms && (record.empty() || *as_of_ms - logged_ms_ >= period_ms);
  if (is_due && monotonic_clock_ms() >= next_reading_ms_ && !has_open_slot(server_))
    write(*as_of_ms, role_epoch);
}

std::optional<LoggedAge::Reading> LoggedAge::read_clock() {
  Reading reading{.clock = {}, .asked_ms = monotonic_clock_ms()};
  if (reading.asked_ms < next_reading_ms_) return std::nullopt;
  const MaybeStoreFailure failed = link_.clock(&reading.clock);
  reading.answered_ms = monotonic_clock_ms();
  next_reading_ms_ = reading.answered_ms + kClockPauseMs;
  return failed ? std::nullopt : std::optional(reading);
}

// Returns a checksum of the map definitions and of this node's hash slots. A new master ignores an
// AgeRecord with another checksum, because that record describes a different set of rows.
std::string LoggedAge::digest() const {
  const StoreSource& source = context_.store.source;
  std::string text = server_.maps.digest() + in_quotes(source.table) + in_quotes(source.columns);
  for (uint32_t slot = 0; server_.cluster.shows_slots() && slot < kSlots; slot++) {
    const SlotState state = server_.cluster.slots.state(slot);
    // A replica that is being promoted may still see its slots as kOfMaster, so those count too.
    text += is_owned(state) || state == SlotState::kOfMaster ? '1' : '0';
  }
  return to_text(rdb::crc64(0, text));
}

// On a replica, converts the time in the master's AgeRecord from the database's clock to the local
// monotonic clock. After a promotion, the rows' age is then known even if the database is down. The
// database's clock may be set back, which would make the rows seem too fresh. So the offset between
// the clocks is the larger of this measurement and the previous one.
void LoggedAge::date_as_replica() {
  if (context_.store.source.kind == "sqlite") return;
  std::optional<AgeRecord> record =
      AgeRecord::decode(server_.replica_set_records.get(mirror_.record_name));
  // Query the database's clock only once per record. Retries against a hanging database could keep
  // this thread blocked when the replica is promoted.
  if (!record || monotonic_clock_ms() < next_reading_ms_ ||
      std::exchange(seen_unix_ms_, record->unix_ms) == record->unix_ms)
    return;
  const std::optional<Reading> now = read_clock();
  if (!now || now->clock.database != record->database || now->clock.unix_ms < record->unix_ms)
    return;
  const int64_t offset_ms = now->clock.unix_ms - now->asked_ms + 1;
  const int64_t as_of_ms =
      record->unix_ms - std::max(offset_ms, dated_ ? dated_->offset_ms : offset_ms);
  dated_ = {std::move(*record), as_of_ms, offset_ms};
}

// Converts the record's time to the monotonic clock without querying the database, which may be
// down. Returns nullopt if the caller must query it. SQLite is never down, so it is always queried.
std::optional<int64_t> LoggedAge::date_without_database(const AgeRecord& record) const {
  if (context_.store.source.kind == "sqlite") return std::nullopt;
  const int64_t now_ms = monotonic_clock_ms();
  const std::optional<int64_t> ago_ms = record.machine.ms_before(MachineTime::now());
  if (ago_ms) return now_ms - *ago_ms - kRoundingMs;
  // While it was a replica, this node converted the time of this or an earlier record (dated_). An
  // earlier time is safe to use, because it only makes the rows seem older.
  if (dated_ && dated_->record.database == record.database &&
      dated_->record.unix_ms <= record.unix_ms)
    return dated_->as_of_ms;
  return std::nullopt;
}

// Returns true if this node surely has every change that the previous master acknowledged. Only
// then may it trust that master's AgeRecord. The previous master may have promised a client, by
// answering MAP.SYNC, that certain rows are visible. This node must not serve queries without them.
bool LoggedAge::has_acknowledged_changes(const AgeRecord& record, uint64_t role_epoch) const {
  const Stores& stores = server_.stores;
  if (role_epoch != stores.first_role_epoch) {
    const Succession succession = stores.promotion_in(role_epoch).succession;
    return succession == Succession::kAll ||
           (succession == Succession::kBacked && server_.backups.fails_on_indeterminate.load());
  }
  if (!stores.has_read_log || !context_.tenure.was_current()) return false;
  if (stores.has_all_changes) return true;
  // A data directory that has moved may be a copy from a server that kept running and acknowledged
  // more changes. So it is not trusted.
  const bool is_same_boot = record.machine.ms_before(MachineTime::now()).has_value();
  return !context_.tenure.has_moved() && (is_same_boot || server_.aof.gates_replies.load());
}

// Reads from the previous master's AgeRecord (`text`) how stale the rows in memory are. A record
// that cannot be trusted is ignored. Returns false if the caller must retry, because the database's
// clock could not be read.
bool LoggedAge::inherit(Bytes text, uint64_t role_epoch) {
  const uint64_t moves = mirror_.slots.moves();
  const std::optional<AgeRecord> record = AgeRecord::decode(text);
  if (!record || record->digest != digest() || has_open_slot(server_)) return true;
  if (!context_.store.tuning.always_keeps_age.load() &&
      !has_acknowledged_changes(*record, role_epoch))
    return true;
  std::optional<int64_t> as_of_ms = date_without_database(*record);
  if (!as_of_ms) {
    const std::optional<Reading> now = read_clock();
    if (!now) return false;
    if (now->clock.database != record->database || now->clock.unix_ms < record->unix_ms)
      return true;
    as_of_ms = now->asked_ms - (now->clock.unix_ms - record->unix_ms) - 1;
  }
  logged_ms_ = *as_of_ms;
  logged_moves_ = moves;
  mirror_.progress.inherit(role_epoch, logged_ms_);
  context_.store.note_change();
  return true;
}

// Deletes the logged AgeRecord (how stale the rows are) after a hash slot has moved. The record's
// checksum of slots is not enough: a slot may leave and come back without its rows.
void LoggedAge::remove_after_moves(uint64_t role_epoch) {
  const uint64_t moves = mirror_.slots.moves();
  if (moves == logged_moves_) return;
  context_.change_own_shard(0, role_epoch, [&](Shard&, MapNumber, Effects* effects) {
    ReplicaSetRecords& records = server_.replica_set_records;
    if (!records.get(mirror_.record_name).empty()) records.set(effects, mirror_.record_name, {});
    logged_moves_ = moves;
  });
}

// Logs an AgeRecord, which says that the rows logged before it have every commit up to `as_of_ms`.
void LoggedAge::write(int64_t as_of_ms, uint64_t role_epoch) {
  const std::optional<Reading> now = read_clock();
  if (!now) return;
  MachineTime machine = MachineTime::now();
  const int64_t age_ms = monotonic_clock_ms() - as_of_ms + kRoundingMs;
  machine.boot_ms -= age_ms;
  machine.unix_ms -= age_ms;
  const int64_t unix_ms = now->clock.unix_ms - (now->answered_ms - as_of_ms) - 1;
  const std::string record =
      AgeRecord{digest(), unix_ms, now->clock.database, std::move(machine)}.encode();
  context_.change_own_shard(0, role_epoch, [&](Shard&, MapNumber map, Effects* effects) {
    const MirrorProgress progress = mirror_.progress.now();
    if (progress.as_of_ms(role_epoch) < as_of_ms || mirror_.slots.moves() != logged_moves_ ||
        progress.awaits_new_slots())
      return;
    // This map's rows are not in the AOF, so a restart would find the record without the rows.
    if (!server_.maps.in_force()[map].is_logged) {
      next_reading_ms_ += context_.store.freshness.max_stale_ms.load();
      return;
    }
    server_.replica_set_records.set(effects, mirror_.record_name, record);
    logged_ms_ = as_of_ms;
  });
}

bool remove_void_age(StoreContext& context, uint64_t role_epoch) {
  const Mirror& mirror = *context.store.mirror;
  ReplicaSetRecords& records = context.server.replica_set_records;
  if (mirror.progress.now().as_of_ms(role_epoch)) return true;
  bool stays = false;
  // The shard lock is taken even if there is no record to delete. LoggedAge::write() checks the
  // rows' age and logs its record under the same lock. So a concurrent write() either comes first
  // and has its record deleted here, or finds the age unknown and logs nothing.
  const auto remove = [&](Shard& shard, MapNumber, Effects* effects) {
    if (records.get(mirror.record_name).empty()) return;
    stays = context.server.replication.role_epoch.load() != role_epoch ||
            context.server.pauses_writes(shard.keyspace.clock_ms());
    if (!stays) records.set(effects, mirror.record_name, {});
  };
  return context.with_own_shard(0, remove) && !stays;
}

}  // namespace cobnut::store
