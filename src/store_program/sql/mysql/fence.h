// Implements a fence name with locks of GET_LOCK(). A session that ends gives them up after its
// transaction has ended.
//
// - The holder has the lock of the name.
// - A session has the gate from before it ends the holder until it has the name. So nobody comes
//   between the two, and the holder sees a successor at once.
// - A second session of the holder keeps the gate after JOIN. So every version ends it too.
// - A mark is a lock that ends with the id of its session. One shows the session's owner. A random
//   one shows that this object owns the session, since ids repeat after a restart of the server.
#pragma once

#include <cstdint>
#include <string>

#include "base/random.h"
#include "store_program/sql/mysql/connection.h"

namespace cobnut::store_program {

class MysqlFence {
 public:
  MysqlFence(const Settings& settings, MysqlConnection& connection)
      : settings_(settings), connection_(connection) {}

  // After a failure the caller ends the session, or calls release().
  MaybeFailure take(const FenceRequest& request, Claim& claim, int64_t deadline_ms);
  MaybeFailure release();
  std::string is_held_sql() const;  // 1 if the session holds the name (Q1)
  bool has_successor() const;

 private:
  MaybeFailure join();
  MaybeFailure find_holder(const std::string& lock, const FenceRequest& request,
                           std::string& holder);
  MaybeFailure seize(const std::string& lock, const FenceRequest& request, Claim& claim,
                     int64_t deadline_ms);

  const Settings& settings_;
  MysqlConnection& connection_;
  // All of these are literals of SQL.
  std::string name_, gate_, owner_mark_;
  std::string held_;  // the name, or the gate after JOIN
  const std::string own_mark_ = "'cobnut-" + random_hex(16) + "-session'";
};

}  // namespace cobnut::store_program
