#include "store/follow/logged_age.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/numbers.h"
#include "base/quoting.h"
#include "rdb/crc64.h"
#include "store/tenure.h"

namespace cobnut::store {
namespace {

constexpr int64_t kAgeRecordsPerBound = 8, kClockPauseMs = 250;
constexpr int64_t kRoundingMs = 2;  // for two clocks that are each cut to milliseconds

// The rows of an open slot may leave at any time.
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
  const std::string record = server_.replica_set_records.get(mirror_.record_name());
  if (role_epoch != role_epoch_) {
    if (!record.empty() && mirror_.may_inherit(role_epoch) && !inherit(record, role_epoch)) return;
    role_epoch_ = role_epoch;
    dated_.reset();
  }
  remove_after_moves(role_epoch);
  const std::optional<int64_t> as_of_ms = mirror_.as_of_ms(role_epoch);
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

// Other maps and other slots may mean other rows.
std::string LoggedAge::digest() const {
  const StoreSource& source = context_.store.source;
  std::string text = server_.maps.digest() + in_quotes(source.table) + in_quotes(source.columns);
  for (uint32_t slot = 0; server_.cluster.shows_slots() && slot < kSlots; slot++) {
    const SlotState state = server_.cluster.slots.state(slot);
    text += is_owned(state) || state == SlotState::kOfMaster ? '1' : '0';  // during a promotion
  }
  return to_text(rdb::crc64(0, text));
}

// Each new record is dated at once, so the database's clock has little time to be set back in
// between. If it has been, the earlier reading makes the rows older.
void LoggedAge::date_as_replica() {
  if (context_.store.source.kind == "sqlite") return;
  std::optional<AgeRecord> record =
      AgeRecord::decode(server_.replica_set_records.get(mirror_.record_name()));
  // A database that hangs must not keep this thread from a promotion, so each record gets one try.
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

// A SQLite file is never down, and its identity is cheap to check.
std::optional<int64_t> LoggedAge::date_without_database(const AgeRecord& record) const {
  if (context_.store.source.kind == "sqlite") return std::nullopt;
  const int64_t now_ms = monotonic_clock_ms();
  const std::optional<int64_t> ago_ms = record.machine.ms_before(MachineTime::now());
  if (ago_ms) return now_ms - *ago_ms - kRoundingMs;
  // The rows behind a later record are no older.
  if (dated_ && dated_->record.database == record.database &&
      dated_->record.unix_ms <= record.unix_ms)
    return dated_->as_of_ms;
  return std::nullopt;
}

// Otherwise the predecessor may have answered a MAP.SYNC whose rows are lost. Its reply has waited
// for the kernel, for the backups, and with appendfsync always for the disk.
bool LoggedAge::has_acknowledged_changes(const AgeRecord& record, uint64_t role_epoch) const {
  const Stores& stores = server_.stores;
  if (role_epoch != stores.first_role_epoch) {
    const Succession succession = stores.promotion_in(role_epoch).succession;
    return succession == Succession::kAll ||
           (succession == Succession::kBacked && server_.backups.fails_on_indeterminate.load());
  }
  if (!stores.has_read_log || !context_.tenure.was_current()) return false;
  if (stores.has_all_changes) return true;
  // A copy of a running server's directory looks like that of a crashed one.
  const bool is_same_boot = record.machine.ms_before(MachineTime::now()).has_value();
  return !context_.tenure.has_moved() && (is_same_boot || server_.aof.gates_replies.load());
}

// Returns false if the database has not answered yet. Each doubt makes the rows older.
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
  mirror_.inherit(role_epoch, logged_ms_);
  context_.store.note_change();
  return true;
}

// A slot may leave and return without its rows, and the digest would not show that.
void LoggedAge::remove_after_moves(uint64_t role_epoch) {
  const uint64_t moves = mirror_.slots.moves();
  if (moves == logged_moves_) return;
  context_.change_own_shard(0, role_epoch, [&](Shard&, MapNumber, Effects* effects) {
    ReplicaSetRecords& records = server_.replica_set_records;
    if (!records.get(mirror_.record_name()).empty())
      records.set(effects, mirror_.record_name(), {});
    logged_moves_ = moves;
  });
}

// All loads up to that time have left their records before.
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
    if (mirror_.as_of_ms(role_epoch) < as_of_ms || mirror_.slots.moves() != logged_moves_ ||
        mirror_.settled() < mirror_.last_arrival())
      return;
    // A restart would bring back the record of a map without persistence, but not its rows.
    if (!server_.maps.in_force()[map].is_logged) {
      next_reading_ms_ += context_.store.freshness.max_stale_ms.load();
      return;
    }
    server_.replica_set_records.set(effects, mirror_.record_name(), record);
    logged_ms_ = as_of_ms;
  });
}

bool remove_void_age(StoreContext& context, uint64_t role_epoch) {
  const Mirror& mirror = *context.store.mirror;
  ReplicaSetRecords& records = context.server.replica_set_records;
  if (mirror.as_of_ms(role_epoch)) return true;
  bool stays = false;
  // Under the lock, no record can be on its way that was made before the age became void.
  const auto remove = [&](Shard& shard, MapNumber, Effects* effects) {
    if (records.get(mirror.record_name()).empty()) return;
    stays = context.server.replication.role_epoch.load() != role_epoch ||
            context.server.pauses_writes(shard.keyspace.clock_ms());
    if (!stays) records.set(effects, mirror.record_name(), {});
  };
  return context.with_own_shard(0, remove) && !stays;
}

}  // namespace cobnut::store
