#include "cluster/slot_migration/slot_migration.h"

namespace cobnut::cluster {

SlotSet owned_by(const ClusterView& view, const SlotSet& slots, Bytes id) {
  const NodeView* const node = view.find(id);
  return node == nullptr ? SlotSet() : slots & slots_in(node->slots);
}

// A replaced master may still show as a master, so the one with the highest epoch counts. A replica
// set without backups may have taken a new id, and then only the node's own id finds its master.
const NodeView* peer_master(const ClusterView& view, const MigrationRecord& record) {
  const NodeView* best = nullptr;
  for (const NodeView& node : view.nodes) {
    if (!node.has(node_flag::kMaster) || replica_set_of(node) != record.peer_replica_set) continue;
    if (best == nullptr || node.config_epoch > best->config_epoch) best = &node;
  }
  const NodeView* const peer = view.find(record.peer);
  return best != nullptr || peer == nullptr || !peer->has(node_flag::kMaster) ? best : peer;
}

std::string replica_set_of(const NodeView& node) {
  return node.replica_set_id.empty() ? node.id : node.replica_set_id;
}

}  // namespace cobnut::cluster
