// The sessions of one loop whose next request is paused, and stays in their input buffer
// (pause_reason.h). Owner: the loop's thread.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "clients/pauses.h"
#include "executor/batch/ready_sessions.h"
#include "executor/stats/request_clock.h"
#include "server_state/server.h"

namespace cobnut {

class PostponedRequests {
 public:
  PostponedRequests(Server& server, ReadySessions& sessions, RequestClock& clock)
      : server_(server), sessions_(sessions), clock_(clock) {}

  void add(Session& session, PauseReason reason);
  // Postpones a deferred command or a Task, which is no longer in the input buffer. resume() calls
  // `goes_on`.
  void add(Session& session, std::function<void()> goes_on, PauseReason reason);
  void resume();  // Retries all postponed requests in arrival order. They may have to wait again.
  void forget(Session& session);
  bool empty() const { return postponed_.empty() && others_.empty(); }
  // Adds the requests that have waited for long to `counts` (metrics/wait_kind.h).
  void count_long_waits(WaitCounts& counts);

  // Returns the monotonic time at which resume() must be called even if no message asks for it, or
  // INT64_MAX for never.
  int64_t next_wake_ms() const { return empty() ? INT64_MAX : first_end_ms(); }

 private:
  template <typename Request>
  using WithReasons = std::vector<std::pair<Request, PauseReason>>;

  PauseSet pauses_now() const;
  int64_t first_end_ms() const;

  Server& server_;
  ReadySessions& sessions_;
  RequestClock& clock_;
  WithReasons<Session*> postponed_;
  WithReasons<std::function<void()>> others_;  // postponed deferred commands and tasks
  PauseSet reasons_;                           // the reasons for which requests are waiting
  // For each reason, how long it has kept requests waiting without a break.
  std::array<WaitAge, kPostponingReasons> ages_;
};

}  // namespace cobnut
