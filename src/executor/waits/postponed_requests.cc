#include "executor/waits/postponed_requests.h"

#include <utility>

namespace cobnut {

void HeldRequests::hold(Session& session, Hold reason) {
  session.hold_back();
  session.info().blocked.postpone();
  server_.clients.count_blocked(1);
  if (empty()) reasons_ = {};
  held_.push_back(&session);
  reasons_.add(reason);
}

void HeldRequests::hold(std::function<void()> goes_on, Hold reason) {
  if (empty()) reasons_ = {};
  others_.push_back(std::move(goes_on));
  reasons_.add(reason);
}

void HeldRequests::resume() {
  const std::vector<std::function<void()>> others = std::exchange(others_, {});
  for (Session* session : std::exchange(held_, {})) {
    session->let_go();
    session->info().blocked.free();
    server_.clients.count_blocked(-1);
    sessions_.ready(*session);
  }
  for (const std::function<void()>& goes_on : others) goes_on();
}

void HeldRequests::forget(Session& session) {
  std::erase(held_, &session);
  server_.clients.count_blocked(-1);
}

// A client pause ends by the clock. Another reason that has ended needs no message any more.
int64_t HeldRequests::first_end_ms() const {
  HoldSet holds = server_.holds.now();
  if (server_.channels.is_full()) holds.add(Hold::kSubscribersBehind);
  if (!holds.has_all_of(reasons_)) return 0;
  return reasons_.has(Hold::kClientPause) ? server_.pause.until_ms() : INT64_MAX;
}

}  // namespace cobnut
