#ifdef COBNUT_HAS_MYSQL

#include "store_program/sql/mysql/fence.h"

#include <mysqld_error.h>
#include <poll.h>

#include <algorithm>

#include "base/clock.h"
#include "base/format.h"

namespace cobnut::store_program {
namespace {

constexpr int kMysqlLockPauseMs = 5;
constexpr int kMysqlProbeTimeoutMsMax = 3'000;
// A session that ends gives up its locks one by one, so for a moment it may seem to have no owner.
constexpr int kLooksAtMysqlStranger = 3;
constexpr char kJoinedMark[] = "'cobnut-joined'";

// MySQL allows 64 characters.
std::string lock_literal(Bytes text, const char* role) {
  return formatted("'cobnut-{}-{}'", lock_of(text), role);
}

std::string take_mark_sql(const std::string& mark) {
  return "GET_LOCK(CONCAT(" + mark + ", CONNECTION_ID()), 0)";
}

struct LockHolder {
  std::string id;            // empty: the lock is free
  bool is_stranger = false;  // it lacks the mark
};

MaybeFailure look_at_lock(MysqlConnection& connection, const std::string& lock,
                          const std::string& mark, LockHolder& holder) {
  for (int look = 0; look < kLooksAtMysqlStranger; look++) {
    if (look > 0) poll(nullptr, 0, kMysqlLockPauseMs);
    if (auto failure = connection.query("SELECT IS_USED_LOCK(" + lock + ")")) return failure;
    holder = {connection.cell()};
    if (holder.id.empty()) break;
    if (auto failure =
            connection.query("SELECT IS_FREE_LOCK(CONCAT(" + mark + ", " + holder.id + "))"))
      return failure;
    holder.is_stranger = connection.cell() == "1";
    if (!holder.is_stranger) break;
  }
  return {};
}

}  // namespace

// All databases of a server share its locks.
MaybeFailure MysqlFence::take(const FenceRequest& request, Claim& claim, int64_t deadline_ms) {
  const std::string name = connection_.database() + '\0' + request.name;
  name_ = lock_literal(name, "name");
  gate_ = lock_literal(name, "gate");
  owner_mark_ = lock_literal(name + '\0' + request.owner, "owner");
  MaybeFailure failure =
      connection_.query("DO " + take_mark_sql(own_mark_) +
                        (request.owner.empty() ? "" : ", " + take_mark_sql(owner_mark_)));
  held_ = request.joins ? gate_ : name_;
  if (request.joins) return failure ? failure : join();
  // A claim that must fail stays away from the gate, where it would look like a successor.
  std::string holder;
  if (!failure) failure = find_holder(name_, request, holder);
  if (!failure) failure = seize(gate_, request, claim, deadline_ms);
  if (!failure) failure = seize(name_, request, claim, deadline_ms);
  return failure ? failure : connection_.query("DO RELEASE_LOCK(" + gate_ + ")");
}

// Only the second look is safe: from then on, no successor gets past this session. The first one
// keeps it from the gate of a successor. An earlier second session may take a moment to end.
MaybeFailure MysqlFence::join() {
  const std::string has_first = "SELECT IS_USED_LOCK(CONCAT(" + owner_mark_ +
                                ", COALESCE(IS_USED_LOCK(" + name_ + "), 0))) > 0";
  for (const std::string& sql : {has_first, "SELECT " + take_mark_sql(kJoinedMark),
                                 "SELECT GET_LOCK(" + gate_ + ", 1)", has_first}) {
    if (auto failure = connection_.query(sql)) return failure;
    if (connection_.cell() != "1") return nobody_to_join();
  }
  return {};
}

// Fails unless the request may end the holder's session.
MaybeFailure MysqlFence::find_holder(const std::string& lock, const FenceRequest& request,
                                     std::string& holder) {
  LockHolder found;
  if (auto failure = look_at_lock(connection_, lock, owner_mark_, found)) return failure;
  holder = found.id;
  return found.is_stranger && !request.is_forced ? held_by_another() : MaybeFailure();
}

MaybeFailure MysqlFence::seize(const std::string& lock, const FenceRequest& request, Claim& claim,
                               int64_t deadline_ms) {
  claim = Claim::kFree;
  do {
    if (auto failure = connection_.query("SELECT GET_LOCK(" + lock + ", 0)")) return failure;
    if (connection_.cell() == "1") return {};
    std::string holder;
    if (auto failure = find_holder(lock, request, holder)) return failure;
    if (holder.empty()) continue;
    claim = Claim::kKept;
    MaybeFailure failure = connection_.query("KILL " + holder);
    if (failure && connection_.error().number != ER_NO_SUCH_THREAD) {
      return Failure{failure->cause,
                     "cannot end the session that holds the name: " + failure->text};
    }
    poll(nullptr, 0, kMysqlLockPauseMs);
  } while (monotonic_clock_ms() < deadline_ms);
  return unavailable("the session that holds the name does not end");
}

// A lock that this session lacks stays as it is. The mark of JOIN serves all names of the session.
MaybeFailure MysqlFence::release() {
  return connection_.query("DO RELEASE_LOCK(" + name_ + "), RELEASE_LOCK(" + gate_ +
                           "), RELEASE_LOCK(CONCAT(" + owner_mark_ +
                           ", CONNECTION_ID())), RELEASE_LOCK(CONCAT(" + own_mark_ +
                           ", CONNECTION_ID()))");
}

std::string MysqlFence::is_held_sql() const {
  return "IS_USED_LOCK(" + held_ + ") = CONNECTION_ID()";
}

// Our own sessions may linger after their connections have broken.
bool MysqlFence::has_successor() const {
  Settings hasty = settings_;
  hasty.timeout_ms = std::min(hasty.timeout_ms, kMysqlProbeTimeoutMsMax);
  MysqlConnection probe(hasty);
  const auto has_stranger = [&](const std::string& lock, const std::string& mark) {
    LockHolder holder;
    return !look_at_lock(probe, lock, mark, holder) && holder.is_stranger;
  };
  return !probe.open() && ((has_stranger(gate_, own_mark_) && has_stranger(gate_, kJoinedMark)) ||
                           has_stranger(name_, own_mark_));
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_MYSQL
