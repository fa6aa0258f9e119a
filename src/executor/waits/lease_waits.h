// The clients of one loop whose replies wait because this master's lease has run out (I24). The
// process may have been stopped at any instruction, and a replica may have taken over meanwhile.
// So the loop looks at the lease when its turn begins, and again before the replies leave.
//
// The replies leave when the lease is renewed. If a slot is lost or the cluster goes down before
// that, nobody knows whether the writes last, and their clients are disconnected.
//
// Owner: the loop's thread.
#pragma once

#include <cstdint>
#include <map>
#include <span>

namespace cobnut {

class Executor;
class Session;
struct Server;

class LeaseWaits {
 public:
  LeaseWaits(Server& server, Executor& executor) : server_(server), executor_(executor) {}

  // If the lease has run out, commands with keys wait from here on.
  void begin_turn(int64_t now_ms);
  // Holds the replies of these sessions, if the lease has run out since begin_turn().
  void check_turn(std::span<Session* const> sessions);
  // The same for a command that ran elsewhere. `lease_losses`: as they were before it ran.
  void check(Session& session, uint32_t lease_losses);

  // Whether the output of the session has to stay here for now. It is asked only while
  // Session::log_needs is not 0.
  bool hold(Session& session);
  void look();  // the lease was renewed, or is lost
  void forget(Session& session) { held_.erase(&session); }

 private:
  void add(Session& session, uint32_t lease_losses);

  Server& server_;
  Executor& executor_;
  int64_t until_ms_ = INT64_MAX;  // the lease under which this turn runs; INT64_MAX: none to check
  uint32_t lease_losses_ = 0;     // when the turn began
  std::map<Session*, uint32_t> held_;  // with the lease_losses before their commands
};

}  // namespace cobnut
