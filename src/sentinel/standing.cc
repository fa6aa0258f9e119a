#include "sentinel/standing.h"

namespace cobnut::sentinel {

// A member that was outside stays there until it knows a master.
void Standing::follow(const GroupView& view, int64_t now_ms, int64_t node_timeout_ms) {
  if (const PeerView* const master = view.master_peer()) last_master_ = *master;
  if (view.state != GroupView::State::kElecting) {
    electing_since_ms_.reset();
    is_outside_ = view.state != GroupView::State::kOk;
    return;
  }
  const int64_t since_ms = electing_since_ms_.value_or(now_ms);
  electing_since_ms_ = since_ms;
  if ((now_ms - since_ms) / kElectionTimeoutsMax >= node_timeout_ms) is_outside_ = true;
}

}  // namespace cobnut::sentinel
