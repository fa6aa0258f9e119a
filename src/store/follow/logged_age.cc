#include "store/follow/logged_age.h"

#include <algorithm>
#include <vector>

#include "base/clock.h"
#include "base/numbers.h"
#include "base/quoting.h"
#include "rdb/crc64.h"

namespace cobnut::store {
namespace {

constexpr int64_t kAgeRecordsPerBound = 8, kClockPauseMs = 250;

}  // namespace

void LoggedAge::tend() {
  const uint64_t role_epoch = server_.replication.role_epoch.load();
  if (!context_.store.source.is_sql() || !server_.lifecycle.has_data() ||
      !server_.leads(monotonic_clock_ms()))
    return;
  const std::string record = server_.replica_set_records.get(mirror_.record_name());
  if (role_epoch != role_epoch_) {
    if (!record.empty() && mirror_.may_inherit(role_epoch) && !inherit(record, role_epoch)) return;
    role_epoch_ = role_epoch;
  }
  const std::optional<int64_t> as_of_ms = mirror_.as_of_ms(role_epoch);
  const int64_t period_ms = context_.store.freshness.max_stale_ms.load() / kAgeRecordsPerBound;
  if (!as_of_ms && !record.empty()) remove_void_age(context_, role_epoch);
  const bool is_due = as_of_ms && (record.empty() || *as_of_ms - logged_ms_ >= period_ms);
  if (is_due && monotonic_clock_ms() >= next_reading_ms_) write(*as_of_ms, role_epoch);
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
  for (uint32_t slot = 0; server_.cluster.shows_slots() && slot < kSlots; slot++)
    text += is_owned(server_.cluster.slots.state(slot)) ? '1' : '0';
  return to_text(rdb::crc64(0, text));
}

// Returns false if the database has not answered yet. Each doubt makes the rows older.
bool LoggedAge::inherit(Bytes record, uint64_t role_epoch) {
  const std::vector<std::string> words = split_quoted(record).value_or(std::vector<std::string>());
  const std::optional<int64_t> unix_ms = words.size() == 3 ? parse_int(words[1]) : std::nullopt;
  if (!unix_ms || *unix_ms < 0 || words[0] != digest()) return true;
  const std::optional<Reading> now = read_clock();
  if (!now) return false;
  if (now->clock.database != words[2] || now->clock.unix_ms < *unix_ms) return true;
  logged_ms_ = now->asked_ms - (now->clock.unix_ms - *unix_ms) - 1;
  mirror_.inherit(role_epoch, logged_ms_);
  context_.store.note_change();
  return true;
}

// All loads up to that time have left their records before.
void LoggedAge::write(int64_t as_of_ms, uint64_t role_epoch) {
  const std::optional<Reading> now = read_clock();
  if (!now) return;
  const int64_t unix_ms = now->clock.unix_ms - (now->answered_ms - as_of_ms) - 1;
  const std::string record =
      digest() + " " + to_text(unix_ms) + " " + in_quotes(now->clock.database);
  context_.change_own_shard(0, role_epoch, [&](Shard&, MapNumber map, Effects* effects) {
    if (mirror_.as_of_ms(role_epoch) < as_of_ms) return;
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
