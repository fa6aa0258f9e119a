#include "server_state/failover_group.h"

#include <algorithm>
#include <utility>

namespace cobnut {

const PeerView* GroupView::myself() const {
  const auto found = std::ranges::find_if(peers, &PeerView::is_myself);
  return found == peers.end() ? nullptr : &*found;
}

const PeerView* GroupView::peer_with(const std::string& id) const {
  const PeerView* newest = nullptr;
  for (const PeerView& peer : peers) {
    if (id.empty() || peer.id != id) continue;
    if (newest == nullptr || peer.silent_ms < newest->silent_ms) newest = &peer;
  }
  return newest;
}

const char* name_of(GroupView::State state) {
  constexpr const char* kNames[] = {"forming", "plain-replica", "electing",
                                    "ok",      "no-majority",   "removed"};
  return kNames[static_cast<size_t>(state)];
}

FailoverGroup::View FailoverGroup::view() const {
  const MutexLock lock(mutex_);
  return view_;
}

void FailoverGroup::publish(View view) {
  MutexLock lock(mutex_);
  const View before = std::exchange(view_, std::move(view));
  const View after = view_;
  lock.unlock();
  for (const Watcher& watcher : watchers_) watcher(before, after);
}

}  // namespace cobnut
