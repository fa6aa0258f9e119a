#include "store/store_health.h"

#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"

namespace cobnut::store {

StoreHealth::StoreHealth(const std::string& map_name) : shown_name_(printable(map_name)) {}

void StoreHealth::note_success(Side side, Operation what) {
  failures_in_a_row_[side].store(0);
  MutexLock lock(mutex_);
  if (!logged_[side] || (what == Operation::kSession && logged_[side] != Operation::kSession))
    return;
  logged_[side].reset();
  lock.unlock();
  log::info("store", "the store of map '{}' {} again", shown_name_,
            side == kLoads ? "is reachable" : "accepts writes");
}

// The cause of a failed request is logged as user data, because it may quote a key or a value.
void StoreHealth::note_failure(Side side, Operation what, const std::string& cause) {
  MutexLock lock(mutex_);
  last_error_ = outage_causes_[side] = cause;
  const bool counts = what != Operation::kSameKey || !is_failing(side);
  if (counts && side == kWrites) counted_ms_ = monotonic_clock_ms();
  const bool is_logged = logged_[side].has_value();
  if (!is_logged || what != Operation::kSession) logged_[side] = what;
  lock.unlock();
  failures_.fetch_add(1);
  if (counts) failures_in_a_row_[side].fetch_add(1);
  if (is_logged) return;
  log::warning("store", "the store of map '{}' {}: {}", shown_name_,
               side == kLoads ? "is unreachable" : "does not accept writes",
               what == Operation::kSession ? cause : log::user_data(cause, cause.size()));
}

void StoreHealth::note_session(bool is_outbox_empty) {
  constexpr int64_t kOutageLeastMs = 2000;
  if (is_outbox_empty) return note_success(kWrites, Operation::kSession);
  const MutexLock lock(mutex_);
  std::atomic<uint32_t>& failures = failures_in_a_row_[kWrites];
  if (failures.load() >= kOutageFailures && monotonic_clock_ms() - counted_ms_ > kOutageLeastMs)
    failures.store(kOutageFailures - 1);
}

void StoreHealth::note_duration(Side side, int64_t us) {
  requests_[side].fetch_add(1);
  requests_us_[side].fetch_add(static_cast<uint64_t>(us));
}

void StoreHealth::note_error(const std::string& cause) {
  const MutexLock lock(mutex_);
  last_error_ = cause;
}

// The log gets one line a second at most. MAP.STORE lists all keys that are dead-lettered.
void StoreHealth::note_refusal(const std::string& key, const std::string& cause) {
  rows_refused_.fetch_add(1);
  const int64_t now_ms = monotonic_clock_ms();
  MutexLock lock(mutex_);
  last_error_ = cause;
  if (now_ms - refusal_logged_ms_ < 1000) return;
  refusal_logged_ms_ = now_ms;
  lock.unlock();
  log::warning("store", "the store of map '{}' has refused the key '{}': {}", shown_name_,
               log::user_data(key, kKeyShownInLog), log::user_data(cause, cause.size()));
}

void StoreHealth::set_fenced(bool fenced) {
  if (is_fenced_.exchange(fenced) || !fenced) return;
  log::warning("store",
               "another server writes to the store of map '{}' under the same name, so this one "
               "sends nothing. Give them different store-writer names, or send MAP.STORE RETRY to "
               "the one that should write",
               shown_name_);
}

void StoreHealth::set_held_back(const char* why) {
  if (held_back_.exchange(why) == why || why == nullptr) return;
  note_error(why);
  log::warning("store", "the map '{}' sends nothing: {}", shown_name_, why);
}

void StoreHealth::set_writers_flaw(const std::string& warning) {
  MutexLock lock(mutex_);
  if (std::exchange(writers_flaw_, warning) == warning) return;
  lock.unlock();
  if (warning.empty())
    return log::info("store", "map '{}' uses the table cobnut_writers now", shown_name_);
  log::warning("store", "the writer of '{}': {}", shown_name_, warning);
}

void StoreHealth::set_held_up(const std::string& key) {
  MutexLock lock(mutex_);
  const bool was_held_up = !std::exchange(held_up_by_, key).empty();
  lock.unlock();
  if (was_held_up || key.empty()) return;
  log::warning("store", "the writes of map '{}' are held up by '{}', which the store does not take",
               shown_name_, log::user_data(key, kKeyShownInLog));
}

void StoreHealth::note_lost_commits() {
  lost_commits_.fetch_add(1);
  log::warning("store",
               "the database of map '{}' has lost commits: it lacks writes that it had confirmed, "
               "as after a restore or a failover to a standby that was behind",
               shown_name_);
}

std::string StoreHealth::last_error() const {
  const MutexLock lock(mutex_);
  return last_error_;
}

std::string StoreHealth::outage(Side side) const {
  if (const char* const why = held_back_.load(); side == kWrites && why != nullptr) return why;
  if (side == kWrites && is_fenced()) return "another server writes to the store of this map";
  if (failures_in_a_row_[side].load() < kOutageFailures) return {};
  const MutexLock lock(mutex_);
  return outage_causes_[side];
}

StoreStats StoreHealth::stats() const {
  const MutexLock lock(mutex_);
  return {.is_up = !is_failing(kLoads) && !is_failing(kWrites),
          .is_fenced = is_fenced(),
          .last_error = last_error_,
          .writers_flaw = writers_flaw_,
          .held_up_by = held_up_by_,
          .lost_commits = lost_commits_.load(),
          .loads = loads.load(),
          .rows_written = rows_written.load(),
          .rows_refused = rows_refused_.load(),
          .failures = failures_.load(),
          .queries = requests_[kLoads].load(),
          .queries_us = requests_us_[kLoads].load(),
          .batches = requests_[kWrites].load(),
          .batches_us = requests_us_[kWrites].load()};
}

}  // namespace cobnut::store
