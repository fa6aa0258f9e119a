#include "executor/waits/postponed_requests.h"

#include <utility>

namespace cobnut {

void PostponedRequests::add(Session& session, PauseReason reason) {
  session.postpone();
  session.info().blocked.postpone();
  server_.clients.count_blocked(1);
  if (empty()) reasons_ = {};
  postponed_.push_back(&session);
  reasons_.add(reason);
}

void PostponedRequests::add(std::function<void()> goes_on, PauseReason reason) {
  if (empty()) reasons_ = {};
  others_.push_back(std::move(goes_on));
  reasons_.add(reason);
}

void PostponedRequests::resume() {
  const std::vector<std::function<void()>> others = std::exchange(others_, {});
  for (Session* session : std::exchange(postponed_, {})) {
    session->unpostpone();
    session->info().blocked.free();
    server_.clients.count_blocked(-1);
    sessions_.ready(*session);
  }
  for (const std::function<void()>& goes_on : others) goes_on();
}

void PostponedRequests::forget(Session& session) {
  std::erase(postponed_, &session);
  server_.clients.count_blocked(-1);
}

// A client pause ends by the clock. Another reason that has ended needs no message any more.
int64_t PostponedRequests::first_end_ms() const {
  PauseSet pauses = server_.pauses.now();
  if (server_.channels.is_full()) pauses.add(PauseReason::kSubscribersBehind);
  if (!pauses.has_all_of(reasons_)) return 0;
  return reasons_.has(PauseReason::kClientPause) ? server_.client_pause.until_ms() : INT64_MAX;
}

}  // namespace cobnut
