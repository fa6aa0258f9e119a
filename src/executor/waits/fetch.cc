#include "executor/waits/fetch.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace cobnut {

Signal* FetchWait::next_signal(int64_t now_ms) {
  while (!signals.empty() && signals.back()->has_fired()) signals.pop_back();
  return signals.empty() || now_ms >= until_ms ? nullptr : signals.back().get();
}

void FetchWait::forget_cold() {
  if (!cold.empty()) std::erase(signals, cold.signal());
  cold.clear();
  cold_waits = 0;
}

FetchGate::FetchGate(FetchWait* wait, uint64_t role_epoch) : wait_(wait), role_epoch_(role_epoch) {
  if (!has_waited()) return;
  for (const FetchPointer& fetch : wait->fetches) {
    if (!fetch->has_fired() || !fetch->is_outdated) continue;
    if (fetch->role_epoch == role_epoch && fetch->error.empty()) outdated_.push_back(fetch);
  }
}

// An outdated answer is recent enough for the request, but cannot be cached. So the request fetches
// once more, and uses the outdated answer only if that does not help.
FetchGate::Asked FetchGate::ask(ValueSource& source, Fetches& fetches, Bytes key, int64_t now_ms) {
  std::vector<FetchPointer> outdated;
  for (const FetchPointer& answer : outdated_) {
    if (answer->key == key && source.lends_outdated()) outdated.push_back(answer);
  }
  fetches_.insert(fetches_.end(), outdated.begin(), outdated.end());
  const auto fail = [&](std::string error) {
    return outdated.empty() ? Asked{nullptr, std::move(error)} : Asked{outdated.back(), {}};
  };
  FetchPointer fetch = fetches.find(key);
  const bool joins = fetch != nullptr && fetch->role_epoch == role_epoch_ &&
                     fetch->serves(has_waited() ? wait_->began_ms : INT64_MAX, now_ms);
  if (outdated.size() > 1 && !(joins && fetch->has_fired())) return {outdated.back(), {}};
  const int64_t timeout_ms = source.timeout_ms();
  const int64_t until_ms = (has_waited() ? wait_->began_ms : now_ms) + timeout_ms;
  if (!joins) fetch = std::make_shared<Fetch>(key, now_ms, role_epoch_);
  fetch->wanted_until_ms.store(std::max(fetch->wanted_until_ms.load(), until_ms));
  if (!joins) {
    if (std::string error = source.submit(fetch); !error.empty()) return fail(std::move(error));
    fetches.add(fetch);
  }
  fetches_.push_back(fetch);
  if (!fetch->has_fired()) return wait_for(fetch, timeout_ms, now_ms) ? Asked{} : fail("timeout");
  return fetch->error.empty() ? Asked{fetch, {}} : fail(fetch->error);
}

bool FetchGate::wait_for(SignalPointer signal, int64_t timeout_ms, int64_t now_ms) {
  const int64_t until_ms = (has_waited() ? wait_->began_ms : now_ms) + timeout_ms;
  if (now_ms >= until_ms) return false;
  until_ms_ = std::min(until_ms_, until_ms);
  signals_.push_back(std::move(signal));
  return true;
}

void FetchGate::wait_until(SignalPointer signal, int64_t until_ms) {
  until_ms_ = std::min(until_ms_, until_ms);
  signals_.push_back(std::move(signal));
  stops_clock_ = true;
}

int64_t FetchGate::waited_ms(const Fetch& answer, int64_t now_ms) const {
  if (!has_waited() || wait_->began_ms > answer.answered_ms) return 0;
  return now_ms - std::max(answer.began_ms, wait_->began_ms);
}

void FetchGate::sleep(int64_t now_ms) {
  DEBUG_ASSERT(waits());
  if (wait_ == nullptr) return;
  if (stops_clock_ || wait_->began_ms == 0) wait_->began_ms = stops_clock_ ? 0 : now_ms;
  wait_->until_ms = until_ms_;
  wait_->fetches = std::move(fetches_);
  wait_->signals = std::move(signals_);
}

}  // namespace cobnut
