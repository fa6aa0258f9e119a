#include "store/store_health.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"

namespace cobnut::store {

StoreHealth::StoreHealth(const std::string& map_name) : shown_name_(printable(map_name)) {}

void StoreHealth::note_success(Side side) {
  if (failures_in_a_row_[side].exchange(0) == 0) return;
  log::info("store", "the store of map '%s' %s again", shown_name_.c_str(),
            side == kLoads ? "answers" : "takes writes");
}

void StoreHealth::note_failure(Side side, const std::string& cause) {
  MutexLock lock(mutex_);
  last_error_ = cause;
  lock.unlock();
  failures_.fetch_add(1);
  if (failures_in_a_row_[side].fetch_add(1) > 0) return;
  log::warning("store", "the store of map '%s' %s: %s", shown_name_.c_str(),
               side == kLoads ? "does not answer" : "takes no writes", cause.c_str());
}

// The log gets one line a second at most. MAP.STORE lists all keys that are set aside.
void StoreHealth::note_refusal(const std::string& key, const std::string& cause) {
  constexpr size_t kKeyShown = 128;
  rows_refused_.fetch_add(1);
  const int64_t now_ms = monotonic_clock_ms();
  MutexLock lock(mutex_);
  last_error_ = cause;
  if (now_ms - refusal_logged_ms_ < 1000) return;
  refusal_logged_ms_ = now_ms;
  lock.unlock();
  log::warning("store", "the store of map '%s' has refused the key '%s': %s", shown_name_.c_str(),
               printable(key, kKeyShown).c_str(), cause.c_str());
}

void StoreHealth::set_fenced(bool fenced) {
  if (is_fenced_.exchange(fenced) || !fenced) return;
  log::warning("store",
               "another server writes to the store of map '%s' under the same name, so this one "
               "has stopped sending. Give them different store-writer names, or send MAP.STORE "
               "RETRY to the one that should write",
               shown_name_.c_str());
}

std::string StoreHealth::last_error() const {
  const MutexLock lock(mutex_);
  return last_error_;
}

std::string StoreHealth::outage(Side side) const {
  if (side == kWrites && is_fenced()) return "another server writes to the store of this map";
  return failures_in_a_row_[side].load() < kOutageFailures ? "" : last_error();
}

StoreFacts StoreHealth::facts() const {
  const MutexLock lock(mutex_);
  return {.is_up = !is_failing(kLoads) && !is_failing(kWrites),
          .is_fenced = is_fenced(),
          .last_error = last_error_,
          .loads = loads.load(),
          .rows_written = rows_written.load(),
          .rows_refused = rows_refused_.load(),
          .failures = failures_.load()};
}

}  // namespace cobnut::store
