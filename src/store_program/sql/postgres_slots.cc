#ifdef COBNUT_HAS_POSTGRES

#include "store_program/sql/postgres_slots.h"

#include <map>

#include "base/mutex.h"

namespace cobnut::store_program {
namespace {

using SlotTimes = std::map<std::string, int64_t>;  // since when each has been live, in microseconds

Mutex live_slots_mutex;
SlotTimes live_slots GUARDED_BY(live_slots_mutex);

SlotTimes slots_since(int64_t us) {
  const MutexLock lock(live_slots_mutex);
  SlotTimes slots;
  for (const auto& slot : live_slots) {
    if (slot.second >= us) slots.insert(slot);
  }
  return slots;
}

void forget_slot(const std::string& name) {
  const MutexLock lock(live_slots_mutex);
  live_slots.erase(name);
}

// If a session and a slot have different servers, the older of the two gives way.
MaybeFailure find_slots(const SlotTimes& slots, PostgresConnection& connection,
                        int64_t deadline_ms) {
  const size_t is_standby = connection.send_once("SELECT pg_is_in_recovery()");
  if (auto failure = connection.finish(deadline_ms)) return failure;
  if (connection.text(is_standby) == "t") return follows_standby();
  for (const auto& [name, live_at_us] : slots) {
    const size_t found = connection.send_once(kFindSlotSql, {name});
    if (auto failure = connection.finish(deadline_ms)) return failure;
    if (connection.rows(found) > 0) continue;
    if (connection.endpoint().opened_at_us <= live_at_us) {
      return unavailable("the session is not with the server whose changes are followed");
    }
    forget_slot(name);
  }
  return {};
}

}  // namespace

LiveSlot::LiveSlot(std::string name) : name_(std::move(name)) {
  const MutexLock lock(live_slots_mutex);
  live_slots[name_] = monotonic_clock_us();
}

LiveSlot::~LiveSlot() { forget_slot(name_); }

bool LiveSlot::is_bypassed() const {
  const MutexLock lock(live_slots_mutex);
  return !live_slots.contains(name_);
}

MaybeFailure check_slots(const Settings& settings, PostgresConnection& connection,
                         int64_t deadline_ms) {
  if (!settings.follows) return {};
  const int64_t now_us = monotonic_clock_us();
  int64_t& passed_at_us = connection.slots_checked_at_us();
  const bool is_new = connection.endpoint().opened_at_us >= passed_at_us;
  const SlotTimes slots = slots_since(is_new ? 0 : passed_at_us);
  if (!is_new && slots.empty()) return {};
  if (auto failure = find_slots(slots, connection, deadline_ms)) {
    connection.close();
    return as_store_wide(*failure);
  }
  passed_at_us = now_us;
  return {};
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_POSTGRES
