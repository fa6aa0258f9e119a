#include "store_drivers/sql/session_pool.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/store_protocol.h"

namespace cobnut::store_drivers {
namespace {

// Four slow maps hold at most 4 + 2 + 1 + 1 sessions, and leave one to the others.
constexpr size_t kReservedSessions = 3;
static_assert(kLoadSessionsOfMapMax + kReservedSessions < kLoadSessionsMax);

}  // namespace

SessionPool* SessionPool::of(const Settings& settings) {
  static SessionPool pool;
  return settings.map_name.empty() || settings.kind == DriverKind::kSqlite ? nullptr : &pool;
}

// The server would halve a query that fails in another way, and each half would wait again.
MaybeFailure SessionPool::lend(const Settings& settings, Database& database) {
  const std::string& map = settings.map_name;
  MutexLock lock(mutex_);
  if (!admit(map) && !await_turn(map, settings.timeout_ms / 2, lock))
    return Failure{Failure::kSlowDown, "slow loads occupy the connections to the database"};
  if (idle_.empty()) return {};
  // The map's last session has its prepared statements.
  auto chosen = std::ranges::find(idle_, map, &Idle::last_map);
  if (chosen == idle_.end()) chosen = idle_.begin();
  database.swap_session(chosen->session);
  idle_.erase(chosen);
  return {};
}

void SessionPool::take_back(const Settings& settings, Database& database) {
  std::unique_ptr<DatabaseSession> session;
  database.is_open() ? database.swap_session(session) : database.close();
  const MutexLock lock(mutex_);
  if (session) idle_.insert(idle_.begin(), {settings.map_name, std::move(session)});
  ASSERT(idle_.size() <= kLoadSessionsMax);
  borrowers_.erase(std::ranges::find(borrowers_, settings.map_name));
  for (Waiter* waiter : waiters_) {
    if (waiter->is_served || !admit(waiter->map)) continue;
    waiter->is_served = true;
    waiter->served.notify_one();
  }
}

bool SessionPool::admit(const std::string& map) {
  const size_t left = kLoadSessionsMax - borrowers_.size();
  if (left == 0 || (left <= kReservedSessions && std::ranges::count(borrowers_, map) > 0))
    return false;
  borrowers_.push_back(map);
  return true;
}

bool SessionPool::await_turn(const std::string& map, int64_t ms, MutexLock& lock) {
  Waiter waiter{map};
  const auto in_line = waiters_.insert(waiters_.end(), &waiter);
  waiter.served.wait_for(lock, std::chrono::milliseconds(ms), [&] { return waiter.is_served; });
  waiters_.erase(in_line);
  return waiter.is_served;
}

}  // namespace cobnut::store_drivers
