#include "store_program/sql/session_pool.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "store_protocol/store_protocol.h"

namespace cobnut::store_program {
namespace {

// Four slow maps hold at most 4 + 2 + 1 + 1 sessions, and leave one to the others.
constexpr size_t kReservedSessions = 3;
static_assert(kLoadSessionsOfMapMax + kReservedSessions < kLoadSessionsMax);
constexpr int64_t kSlowLoadMs = 250;  // a quarter of the default store-timeout

}  // namespace

SessionPool* SessionPool::of(const Settings& settings) {
  static SessionPool pool;
  return settings.map_name.empty() || settings.kind == DriverKind::kSqlite ? nullptr : &pool;
}

// The server would halve a query that fails in another way, and each half would wait again.
MaybeFailure SessionPool::lend(const Settings& settings, Database& database) {
  const std::string& map = settings.map_name;
  const Borrower borrower{&database, map};
  MutexLock lock(mutex_);
  if (!admit(borrower) && !await_turn(borrower, settings.timeout_ms / 2, lock))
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
  MutexLock lock(mutex_);
  const bool stays = database.is_open() && idle_.size() + borrowers_.size() <= capacity();
  if (stays) database.swap_session(idle_.insert(idle_.begin(), {settings.map_name})->session);
  borrowers_.erase(std::ranges::find(borrowers_, &database, &Borrower::database));
  serve_waiters();
  lock.unlock();
  if (!stays) database.close();
}

// No fixed number would do, since a load is known to be slow only when it has its session.
size_t SessionPool::capacity() const {
  const int64_t slow_since_ms = monotonic_clock_ms() - kSlowLoadMs;
  const size_t slow = std::ranges::count_if(
      borrowers_, [&](const Borrower& each) { return each.since_ms <= slow_since_ms; });
  return slow < kLoadSessionsMax ? kLoadSessionsMax : slow + kReservedSessions;
}

bool SessionPool::admit(Borrower borrower) {
  const bool has_session = std::ranges::count(borrowers_, borrower.map, &Borrower::map) > 0;
  if (borrowers_.size() >= (has_session ? kLoadSessionsMax - kReservedSessions : capacity()))
    return false;
  borrower.since_ms = monotonic_clock_ms();
  borrowers_.push_back(std::move(borrower));
  return true;
}

void SessionPool::serve_waiters() {
  for (Waiter* waiter : waiters_) {
    if (waiter->is_served || !admit(waiter->borrower)) continue;
    waiter->is_served = true;
    waiter->served.notify_one();
  }
}

// Loads become slow without any event, so a waiter looks again from time to time.
bool SessionPool::await_turn(const Borrower& borrower, int64_t ms, MutexLock& lock) {
  const int64_t until_ms = monotonic_clock_ms() + ms;
  Waiter waiter{borrower};
  const auto in_line = waiters_.insert(waiters_.end(), &waiter);
  while (!waiter.is_served && monotonic_clock_ms() < until_ms) {
    waiter.served.wait_for(lock, std::chrono::milliseconds(kSlowLoadMs / 5));
    if (!waiter.is_served) serve_waiters();
  }
  waiters_.erase(in_line);
  return waiter.is_served;
}

}  // namespace cobnut::store_program
