// The sessions of one loop whose next request waits in their input (pause_reason.h). Owner: the
// loop's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "clients/pauses.h"
#include "executor/batch/ready_sessions.h"
#include "server_state/server.h"

namespace cobnut {

class HeldRequests {
 public:
  HeldRequests(Server& server, ReadySessions& sessions) : server_(server), sessions_(sessions) {}

  void hold(Session& session, Hold reason);
  // The same for a command that has left the input: it has travelled, or runs in slices.
  void hold(std::function<void()> goes_on, Hold reason);
  void resume();  // all try again, in the order in which they came, and may have to wait again
  void forget(Session& session);

  // When resume() is due without a message, monotonic ms; INT64_MAX: not at all.
  int64_t next_wake_ms() const { return empty() ? INT64_MAX : first_end_ms(); }

 private:
  bool empty() const { return held_.empty() && others_.empty(); }
  int64_t first_end_ms() const;

  Server& server_;
  ReadySessions& sessions_;
  std::vector<Session*> held_;
  std::vector<std::function<void()>> others_;  // requests that have left the input
  HoldSet reasons_;                            // for which they wait
};

}  // namespace cobnut
