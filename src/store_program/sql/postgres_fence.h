// Implements a fence name with advisory locks of its session.
//
// - The main lock has the name's hash as one 64-bit key. A session must get it exclusively, and
//   then keeps it as a shared lock, so that a second one can JOIN. Every version ends all its
//   holders.
// - A shared lock has the same bits as two keys. FENCE takes it before it ends the holder's
//   session, so that the holder sees a successor even before that has the main lock.
// - A shared lock on the hash of name and owner shows whose session it is.
#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "store_program/sql/postgres_connection.h"

namespace cobnut::store_program {

class PostgresFence {
 public:
  PostgresFence(const Settings& settings, PostgresConnection& connection)
      : settings_(settings), connection_(connection) {}

  // REQUIRES: a transaction is open. It stays open. After a failure the caller releases.
  MaybeFailure take(const FenceRequest& request, Claim& claim, int64_t deadline_ms);
  // Gives up the locks of the last take(). REQUIRES: a transaction is open.
  void send_release();
  // Sends a statement that fails unless the session holds the name (Q1).
  size_t send_check();
  bool has_successor() const;

 private:
  MaybeFailure join(int64_t deadline_ms);
  MaybeFailure take_by_force(int64_t deadline_ms);
  MaybeFailure take_if_free(Claim& claim, int64_t deadline_ms);
  PostgresConnection::Texts both_locks() const {
    return {lock_halves_[0], lock_halves_[1], owner_halves_[0], owner_halves_[1]};
  }

  const Settings& settings_;
  PostgresConnection& connection_;
  PostgresConnection::Texts lock_halves_, owner_halves_;
  std::string own_pid_;                  // our last session that has held a name
  std::deque<std::string> failed_pids_;  // our latest sessions that have failed to get one
};

}  // namespace cobnut::store_program
