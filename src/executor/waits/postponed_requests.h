// The sessions of one loop whose next request waits in their input (pause_reason.h). Owner: the
// loop's thread.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "clients/pauses.h"
#include "executor/batch/ready_sessions.h"
#include "server_state/server.h"

namespace cobnut {

class PostponedRequests {
 public:
  PostponedRequests(Server& server, ReadySessions& sessions)
      : server_(server), sessions_(sessions) {}

  void add(Session& session, PauseReason reason);
  // The same for a command that has left the input: it is deferred, or runs in slices.
  void add(std::function<void()> goes_on, PauseReason reason);
  void resume();  // all try again, in the order in which they came, and may have to wait again
  void forget(Session& session);
  bool empty() const { return postponed_.empty() && others_.empty(); }
  void count_long_waits(WaitCounts& counts);  // for the census (metrics/wait_kind.h)

  // When resume() is due without a message, monotonic ms; INT64_MAX: not at all.
  int64_t next_wake_ms() const { return empty() ? INT64_MAX : first_end_ms(); }

 private:
  template <typename Request>
  using WithReasons = std::vector<std::pair<Request, PauseReason>>;

  PauseSet pauses_now() const;
  int64_t first_end_ms() const;

  Server& server_;
  ReadySessions& sessions_;
  WithReasons<Session*> postponed_;
  WithReasons<std::function<void()>> others_;  // requests that have left the input
  PauseSet reasons_;                           // why they wait
  // For each reason, how long it has kept requests waiting without a break.
  std::array<WaitAge, kPostponingReasons> ages_;
};

}  // namespace cobnut
