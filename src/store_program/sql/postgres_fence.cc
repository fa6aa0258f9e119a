#ifdef COBNUT_HAS_POSTGRES

#include "store_program/sql/postgres_fence.h"

#include <poll.h>

#include <algorithm>

#include "base/clock.h"
#include "base/numbers.h"

namespace cobnut::store_program {
namespace {

constexpr int kLockPauseMs = 5;
constexpr int kProbeTimeoutMsMax = 3'000;
constexpr size_t kOwnPidsMax = 8;
// A session that ends gives up its locks one by one, so for a moment it may seem to have no owner.
constexpr int kLooksAtStranger = 3;

// The halves of a lock have 31 bits, so that they read the same as `integer` and as `oid`.
PostgresConnection::Texts halves_of_lock(Bytes name) {
  const uint64_t lock = lock_of(name);
  return {to_text(lock >> 33), to_text(lock & INT32_MAX)};
}

std::string whole_lock() { return "($1::bigint << 32 | $2::bigint)"; }

// The column objsubid is 1 for the main lock, and 2 for the others.
std::string from_locks(const char* high, const char* low) {
  return std::string(" FROM pg_locks WHERE locktype = 'advisory' AND granted AND classid = ") +
         high + "::bigint::oid AND objid = " + low +
         "::bigint::oid AND database = (SELECT oid FROM pg_database WHERE datname = "
         "current_database())";
}

std::string from_holder() {
  return from_locks("$1", "$2") + " AND objsubid = 1 AND pid <> pg_backend_pid()";
}

std::string from_owner() {
  return from_holder() + " AND pid IN (SELECT pid" + from_locks("$3", "$4") + ")";
}

}  // namespace

MaybeFailure PostgresFence::take(const FenceRequest& request, Claim& claim, int64_t deadline_ms) {
  const std::string share = "SELECT pg_advisory_lock_shared($1, $2)";
  const size_t pid = connection_.send_once("SELECT pg_backend_pid()");
  if (auto failure = connection_.finish(deadline_ms)) return failure;
  if (failed_pids_.size() == kOwnPidsMax) failed_pids_.pop_front();
  failed_pids_.push_back(connection_.cell(pid).value_or("0"));
  connection_.keep_session(parse_int(failed_pids_.back()).value_or(0));

  lock_halves_ = halves_of_lock(request.name);
  owner_halves_ = halves_of_lock(request.name + '\0' + request.owner);
  if (!request.owner.empty()) connection_.send_once(share, owner_halves_);
  if (request.is_forced) connection_.send_once(share, lock_halves_);
  MaybeFailure failure = request.joins       ? join(deadline_ms)
                         : request.is_forced ? take_by_force(deadline_ms)
                                             : take_if_free(claim, deadline_ms);
  if (failure) return failure;
  const std::string share_main = "SELECT pg_advisory_lock_shared" + whole_lock();
  connection_.send_once(share_main, lock_halves_);  // twice in all: see send_check()
  if (!request.joins) {
    if (!request.is_forced) connection_.send_once(share, lock_halves_);
    connection_.send_once(share_main, lock_halves_);
    connection_.send_once("SELECT pg_advisory_unlock" + whole_lock(), lock_halves_);
  }
  own_pid_ = failed_pids_.back();
  failed_pids_.pop_back();
  return connection_.finish(deadline_ms);
}

MaybeFailure PostgresFence::take_by_force(int64_t deadline_ms) {
  do {
    connection_.send_once("SELECT pg_terminate_backend(pid)" + from_holder(), lock_halves_);
    const size_t has_lock =
        connection_.send_once("SELECT pg_try_advisory_lock" + whole_lock(), lock_halves_);
    if (auto failure = connection_.finish(deadline_ms)) return failure;
    if (connection_.cell(has_lock) == "t") return {};
    poll(nullptr, 0, kLockPauseMs);
  } while (monotonic_clock_ms() + kLockPauseMs < deadline_ms);
  return unavailable("the session that holds the name does not end");
}

// It looks for the owner's first session before it takes the lock, so as not to disturb a
// successor. Only the second look is safe: from then on, no successor gets past this session.
MaybeFailure PostgresFence::join(int64_t deadline_ms) {
  const std::string from_first =
      from_owner() + " AND pid IN (SELECT pid" + from_locks("$1", "$2") + " AND objsubid = 2)";
  const size_t has_lock =
      connection_.send_once("SELECT CASE WHEN count(*) > 0 THEN pg_try_advisory_lock_shared" +
                                whole_lock() + " END" + from_first,
                            both_locks());
  const size_t first = connection_.send_once("SELECT" + from_first, both_locks());
  if (auto failure = connection_.finish(deadline_ms)) return failure;
  if (connection_.cell(has_lock) == "t" && connection_.rows(first) > 0) return {};
  return nobody_to_join();
}

// One statement ends the owner's earlier sessions and waits for their lock. So nobody comes
// between.
MaybeFailure PostgresFence::take_if_free(Claim& claim, int64_t deadline_ms) {
  const std::string succeed = "SELECT pg_advisory_lock" + whole_lock() + from_owner() +
                              " HAVING count(pg_terminate_backend(pid)) > 0";
  for (int look = 0; look < kLooksAtStranger; look++) {
    if (look > 0) poll(nullptr, 0, kLockPauseMs);
    const size_t ended = connection_.send_once(succeed, both_locks());
    if (auto failure = connection_.finish(deadline_ms)) return failure;
    claim = connection_.rows(ended) > 0 ? Claim::kKept : Claim::kFree;
    if (claim == Claim::kKept) return {};
    const size_t has_lock =
        connection_.send_once("SELECT pg_try_advisory_lock" + whole_lock(), lock_halves_);
    if (auto failure = connection_.finish(deadline_ms)) return failure;
    if (connection_.cell(has_lock) == "t") return {};
  }
  return held_by_another();
}

// A take() may have failed at any point, so this asks which locks there are.
void PostgresFence::send_release() {
  const std::string unlock =
      "SELECT CASE WHEN objsubid = 2"
      " THEN pg_advisory_unlock_shared(classid::integer, objid::integer)"
      " WHEN mode = 'ShareLock' THEN pg_advisory_unlock_shared" +
      whole_lock() + " ELSE pg_advisory_unlock" + whole_lock() +
      " END FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()"
      " AND (classid::bigint, objid::bigint) IN (($1, $2), ($3, $4))";
  for (int share = 0; share < 2; share++) {
    connection_.send_once(unlock, both_locks());
  }
}

// The session has taken the lock twice. So it can give it up once, which succeeds only for the
// holder, and take it again. A query of pg_locks would cost as much as the database has locks.
size_t PostgresFence::send_check() {
  return connection_.send(
      "SELECT 1 / CASE WHEN pg_backend_pid() <> $3 THEN 0 WHEN pg_advisory_unlock_shared" +
          whole_lock() + " THEN pg_try_advisory_lock_shared" + whole_lock() +
          "::integer ELSE 0 END",
      {lock_halves_[0], lock_halves_[1], own_pid_});
}

// Our own sessions may linger after their connections have broken. One that has joined has
// only a share of the main lock.
bool PostgresFence::has_successor() const {
  Settings hasty = settings_;
  hasty.timeout_ms = std::min(hasty.timeout_ms, kProbeTimeoutMsMax);
  PostgresConnection probe(hasty);
  if (probe.open()) return false;
  std::string pids = own_pid_;
  for (const std::string& pid : failed_pids_) pids.append(",").append(pid);
  const size_t others =
      probe.send_once("SELECT" + from_locks("$1", "$2") +
                          " AND pid <> ALL($3) AND (objsubid = 2 OR mode = 'ExclusiveLock')",
                      {lock_halves_[0], lock_halves_[1], "{" + pids + "}"});
  return !probe.finish(monotonic_clock_ms() + hasty.timeout_ms) &&
         PQntuples(probe.reply(others)) > 0;
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_POSTGRES
