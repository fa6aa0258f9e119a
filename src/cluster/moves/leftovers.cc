#include "cluster/moves/leftovers.h"

#include <utility>

namespace cobnut::cluster {

bool Leftovers::tend(const std::vector<MoveRecord>& records, int64_t now_ms) {
  std::map<std::string, int64_t> before = std::exchange(seen_ms_, {});
  bool has_more = false;
  for (const MoveRecord& record : records) {
    if (record.kind == MoveRecord::Kind::kTaken) {
      const int64_t since_ms = before.try_emplace(record.name, now_ms).first->second;
      seen_ms_[record.name] = since_ms;
      if (!is_settled(record, since_ms, now_ms)) continue;
    }
    has_more |= !drop(record);
  }
  return has_more;
}

// The source has not said that it will never grant again. After two node timeouts the voters know
// who owns the slots, so no master of its group can win them back. If this node does not own them,
// it keeps the keys for as long as the source's group exists.
bool Leftovers::is_settled(const MoveRecord& taken, int64_t since_ms, int64_t now_ms) const {
  if (now_ms - since_ms < 2 * context_.settings.node_timeout_ms) return false;
  const std::shared_ptr<const ClusterView> view = context_.cluster.view();
  return owned_by(*view, taken.slots, view->myself().id).any() ||
         peer_master(*view, taken) == nullptr;
}

// False: keys are left.
bool Leftovers::drop(const MoveRecord& record) const {
  bool is_done = true;  // while writes are paused, there is no hurry
  context_.write(context_.server.replication.epoch.load(), [&](Effects* effects) {
    SlotSet slots = context_.in_state(record.slots, SlotState::kElsewhere);
    for (const MoveRecord& other : context_.records()) {
      if (other.name != record.name && other.kind != MoveRecord::Kind::kDropped)
        slots &= ~other.slots;
    }
    is_done = context_.drop_keys(slots, effects);
    if (is_done) context_.erase(record, effects);
  });
  return is_done;
}

}  // namespace cobnut::cluster
