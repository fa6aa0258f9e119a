#include "cluster/state/members.h"

#include "base/assert.h"

namespace cobnut::cluster {

Node* Members::find_any(Bytes id) const {
  const auto found = by_id_.find(id);
  return found == by_id_.end() ? nullptr : found->second;
}

Node* Members::find(Bytes id) const {
  Node* node = find_any(id);
  return node == nullptr || node->has(node_flag::kHandshake) ? nullptr : node;
}

Node* Members::add(Bytes id, uint16_t flags, int64_t now_ms) {
  ASSERT(is_node_id(id));
  if (nodes_.size() == kNodesMax || by_id_.contains(id)) return nullptr;
  nodes_.push_back(
      std::make_unique<Node>(Node{.id = NodeId(id), .flags = flags, .added_ms = now_ms}));
  Node* node = nodes_.back().get();
  by_id_[node->id.bytes()] = node;
  return node;
}

void Members::rename(Node& node, Bytes id) {
  ASSERT(is_node_id(id) && !by_id_.contains(id));
  by_id_.erase(node.id.bytes());
  node.replica_set = node.id = NodeId(id);
  by_id_[node.id.bytes()] = &node;
}

void Members::remove(Node& node) {
  ASSERT(node.slot_count == 0 && node.outbound == 0 && node.inbound == 0);
  for (const auto& other : nodes_) {
    other->reports.erase(&node);
    if (other->master != &node) continue;
    other->replica_set = node.replica_set;
    other->master = nullptr;
  }
  std::erase(failing_, &node);
  by_id_.erase(node.id.bytes());
  std::erase_if(nodes_, [gone = &node](const auto& other) { return other.get() == gone; });
}

void Members::set_health(Node& node, uint16_t health) {
  std::erase(failing_, &node);
  node.set(node_flag::kSuspected | node_flag::kFailed, false);
  node.set(health, true);
  if (node.is_failing()) failing_.push_back(&node);
}

void Members::ban(const NodeId& id, int64_t until_ms) {
  if (bans_.size() < kNodesMax) bans_[id] = until_ms;
}

void Members::end_bans(int64_t now_ms) {
  std::erase_if(bans_, [&](const auto& ban) { return ban.second <= now_ms; });
}

}  // namespace cobnut::cluster
