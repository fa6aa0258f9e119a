#include "replication/master/ack_watch.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace cobnut::replication {

bool AckWatch::note_send() {
  SocketWatch* const own = SocketWatch::of_this_thread();
  sends_ = std::exchange(sender_, own) == own ? std::min(sends_ + 1, kSendsLeast) : 1;
  return watcher_ == nullptr || watcher_ == own;
}

bool AckWatch::try_read() {
  return watcher_ != nullptr &&
         std::ranges::all_of(replicas_.links(), [](const auto& link) { return link->try_read(); });
}

void AckWatch::begin_if_due() {
  DEBUG_ASSERT(replicas_.are_caught_up());
  ASSERT(watcher_ == nullptr);
  if (sender_ == nullptr || sends_ < kSendsLeast) return;
  watcher_ = sender_;
  for (const auto& link : replicas_.links()) {
    if (!watcher_->add(link->stop_polling())) return end();
  }
}

void AckWatch::end() {
  if (watcher_ == nullptr) return;
  std::exchange(watcher_, nullptr)->end();
  sends_ = 0;
  for (const auto& link : replicas_.links()) link->resume_polling();
}

}  // namespace cobnut::replication
