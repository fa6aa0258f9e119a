#include "executor/waits/postponed_requests.h"

#include <utility>

#include "executor/waits/pause_reason.h"

namespace cobnut {

void PostponedRequests::add(Session& session, PauseReason reason) {
  session.postpone();
  clock_.begin_wait(session, wait_kind_of(reason));
  session.info().blocked.postpone();
  server_.clients.count_blocked(1);
  if (empty()) reasons_ = {};
  postponed_.emplace_back(&session, reason);
  reasons_.add(reason);
}

void PostponedRequests::add(Session& session, std::function<void()> goes_on, PauseReason reason) {
  clock_.begin_wait(session, wait_kind_of(reason));
  if (empty()) reasons_ = {};
  others_.emplace_back(std::move(goes_on), reason);
  reasons_.add(reason);
}

void PostponedRequests::resume() {
  const PauseSet pauses = pauses_now();
  for (size_t i = 0; i < ages_.size(); i++) {
    if (!pauses.has(static_cast<PauseReason>(i))) ages_[i] = {};
  }
  const auto others = std::exchange(others_, {});
  for (const auto& [session, reason] : std::exchange(postponed_, {})) {
    session->unpostpone();
    clock_.end_wait(*session);
    session->info().blocked.free();
    server_.clients.count_blocked(-1);
    sessions_.ready(*session);
  }
  for (const auto& [goes_on, reason] : others) goes_on();
}

void PostponedRequests::forget(Session& session) {
  std::erase_if(postponed_, [&](const auto& each) { return each.first == &session; });
  server_.clients.count_blocked(-1);
}

void PostponedRequests::count_long_waits(WaitCounts& counts) {
  std::array<uint64_t, kPostponingReasons> waiting{};
  for (const auto& [session, reason] : postponed_) waiting[static_cast<size_t>(reason)]++;
  for (const auto& [goes_on, reason] : others_) waiting[static_cast<size_t>(reason)]++;
  for (size_t i = 0; i < ages_.size(); i++) {
    if (waiting[i] == 0) {
      ages_[i] = {};
    } else if (ages_[i].advance()) {
      counts[static_cast<size_t>(wait_kind_of(static_cast<PauseReason>(i)))] += waiting[i];
    }
  }
}

PauseSet PostponedRequests::pauses_now() const {
  PauseSet pauses = server_.pauses.now();
  if (server_.channels.is_full()) pauses.add(PauseReason::kSubscribersBehind);
  return pauses;
}

// A client pause ends at a known time. If another reason has already ended, the requests resume at
// once, without waiting for a message.
int64_t PostponedRequests::first_end_ms() const {
  if (!pauses_now().has_all_of(reasons_)) return 0;
  return reasons_.has(PauseReason::kClientPause) ? server_.client_pause.until_ms() : INT64_MAX;
}

}  // namespace cobnut
