#include "cluster/state/views.h"

#include <unordered_map>

namespace cobnut::cluster {
namespace {

NodeView node_view(const BusContext& bus, const Node& node) {
  const bool is_myself = node.has(node_flag::kMyself);
  return {.id = node.id.text(),
          .master_id = node.master != nullptr ? node.master->id.text() : "",
          .replica_set_id = node.head().replica_set.text(),
          .ip = node.address.ip,
          .hostname = node.hostname,
          .name = node.name,
          .port = node.address.port,
          .bus_port = node.address.bus_port,
          .tls_port = node.address.tls_port,
          .flags = node.flags,
          .is_connected = is_myself || node.is_connected,
          .keeps_records = node.keeps_records(),
          .ping_sent_ms = bus.to_unix_ms(node.awaited_ms),
          .pong_received_ms = bus.to_unix_ms(node.pong_ms),
          .config_epoch = node.head().config_epoch,
          .offset = is_myself ? bus.replication.offset : node.offset,
          .failure_reports = node.reports.size(),
          .followed_maps = node.followed_maps};
}

void save_backups(const BusContext& bus, ClusterView& view) {
  const CopyState& copy = bus.copy;
  if (copy.is_ruled)
    view.copy = {copy.replica_set.text(), copy.promise.epoch(),
                 static_cast<uint8_t>(copy.trust_after_crash)};
  for (const auto& [replica_set, entry] : bus.witnessed) {
    const Witness& witness = entry.witness;
    view.witnessed.push_back({replica_set.text(), witness.promise.epoch(), witness.known.epoch,
                              witness.known.serial, entry.has_backups});
  }
}

void restore_backups(BusContext& bus, const ClusterView& saved) {
  for (const SavedWitness& line : saved.witnessed) {
    bus.witnessed[NodeId(line.replica_set_id)] = {
        {Promise(line.promise), {line.roster_epoch, line.roster_serial}}, line.has_backups};
  }
  if (saved.copy.replica_set_id.empty()) return;
  const auto trust = static_cast<Trust>(saved.copy.trust);
  bus.copy = {true, NodeId(saved.copy.replica_set_id), Promise(saved.copy.promise), trust, trust};
}

}  // namespace

ClusterView view_of(const BusContext& bus) {
  ClusterView view = {.unclaimed = bus.slots.released(),
                      .current_epoch = bus.current_epoch,
                      .last_vote_epoch = bus.last_vote_epoch,
                      .is_down = bus.is_down,
                      .size = bus.slots.owners(),
                      .slots_assigned = bus.slots.assigned(),
                      .sent = bus.sent,
                      .received = bus.received};
  std::unordered_map<const Node*, uint16_t> indexes;
  view.nodes.reserve(bus.members.all().size());
  for (const auto& node : bus.members.all()) {
    indexes[node.get()] = view.nodes.size();
    view.nodes.push_back(node_view(bus, *node));
    if (node->is_failing())
      (node->is_failed() ? view.slots_failed : view.slots_suspected) += node->slot_count;
  }
  for (uint32_t first = 0, end = 0; first < kSlots; first = end) {
    const Node* owner = bus.slots.owner(first);
    while (end < kSlots && bus.slots.owner(end) == owner) end++;
    if (owner == nullptr) continue;
    const uint16_t index = indexes.at(owner);
    view.nodes[index].slots.push_back(
        {static_cast<uint16_t>(first), static_cast<uint16_t>(end - 1)});
    std::fill(view.owners.begin() + first, view.owners.begin() + end, index);
  }
  for (const auto& [slot, open] : bus.slots.open_slots())
    view.open_slots.push_back({slot, open.is_importing, indexes.at(open.other)});
  save_backups(bus, view);
  if (bus.is_failover_group()) view.failover = write_membership(bus.failover.membership);
  return view;
}

void restore(BusContext& bus, const ClusterView& saved) {
  using namespace node_flag;
  restore_backups(bus, saved);
  bus.failover.membership = read_membership(saved.failover).value_or(MembershipRecord());
  bus.last_vote_epoch = saved.last_vote_epoch;
  bus.current_epoch = std::max(saved.current_epoch, saved.last_vote_epoch);
  for (const NodeView& line : saved.nodes) {
    Node& node = *bus.members.add(
        line.id, line.flags & (kMyself | kMaster | kReplica | kNoAddress | kNoFailover), kNever);
    node.address = {line.ip, line.port, line.bus_port, line.tls_port};
    if (line.ip.empty() && !line.has(kMyself)) node.set(kNoAddress, true);
    node.hostname = line.hostname;
    node.name = line.name;
    node.knows_us = true;
    if (!saved.failover.empty()) node.make = Node::Make::kCobnut;
    if (!line.replica_set_id.empty()) node.replica_set = NodeId(line.replica_set_id);
    if (node.is_master()) node.config_epoch = line.config_epoch;
    bus.current_epoch = std::max(bus.current_epoch, line.config_epoch);
  }
  bus.failover.identity.saved_address = bus.myself().address;
  const Members::Nodes nodes = bus.members.all();
  for (size_t i = 0; i < nodes.size(); i++) {
    nodes[i]->master = bus.members.find(saved.nodes[i].master_id);
    if (nodes[i]->master != nullptr) nodes[i]->master->set(kGetsReplicas, true);
  }
  for (uint32_t slot = 0; slot < kSlots; slot++)
    if (saved.owners[slot] != ClusterView::kNobody)
      bus.slots.assign(slot, nodes[saved.owners[slot]].get());
  if (!bus.myself().is_master()) return;  // a replica of Valkey lists the migrations of its master
  for (const OpenSlot& open : saved.open_slots)
    bus.slots.set_open(open.slot, {nodes[open.node].get(), open.is_importing});
}

}  // namespace cobnut::cluster
