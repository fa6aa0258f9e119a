#include "cluster/state/local_actions.h"

#include "base/format.h"

namespace cobnut::cluster {
namespace {

// Returns the address that replication connects to. It is empty if there is none.
NodeAddress source_of_data(const BusContext& bus) {
  if (bus.failover.is_plain_replica()) return *bus.failover.replicaof;
  const Node* const master = bus.myself().master;
  if (master == nullptr || bus.settings.failover.only_votes) return {};
  NodeAddress address = master->address;
  address.port = client_port(address.port, address.tls_port, bus.settings.replicates_with_tls);
  return address;
}

// Redis 7.0 has no ids of replica sets, so there a successor seems to be of another replica set. A
// node that joins a failover group keeps its data until it syncs, because they may allow a partial
// resync.
std::optional<NodeId> certain_replica_set(const BusContext& bus, const Node& master) {
  if (bus.rules.protects_partial_resync) return std::nullopt;
  const bool tells_replica_set = &master == &bus.myself() || master.make == Node::Make::kCobnut;
  return tells_replica_set ? std::optional(master.replica_set) : std::nullopt;
}

}  // namespace

bool LocalActions::update_role(BusContext& bus) {
  const Node* master = bus.myself().master;
  const Bytes id = master != nullptr ? master->id.bytes() : Bytes();
  const bool is_master = master == nullptr && !bus.failover.is_plain_replica();
  const NodeAddress address = source_of_data(bus);
  const bool is_new = id != master_id_;
  const std::optional<NodeId> replica_set = certain_replica_set(bus, bus.myself().head());
  if (is_new || address != master_address_ || bus.drops_all_keys) {
    master_id_ = id;
    master_address_ = address;
    std::optional<action::SetRole>& role = bus.actions->role;
    const bool drops_keys = std::exchange(bus.drops_all_keys, false) || (role && role->drops_keys);
    const bool changes_replica_set = (role && role->changes_replica_set) ||
                                     (is_new && master != nullptr && replica_set &&
                                      data_replica_set_ && *replica_set != *data_replica_set_);
    role = {is_master, address.ip, address.port, drops_keys};
    role->master_id = id;
    role->has_backups = std::exchange(bus.has_won_with_backups, false);
    role->was_handed_over = std::exchange(bus.has_caught_up, false);
    role->changes_replica_set = changes_replica_set;
  }
  // If this node's master has itself become a replica, it announces its new replica set before this
  // node follows it there. This node's data still belong to the old replica set until then.
  if (is_new || bus.myself().head().is_master()) data_replica_set_ = replica_set;
  has_new_role_ |= is_new;
  return is_new;
}

void LocalActions::update_slots(BusContext& bus) {
  const OwnershipState& ownership = bus.ownership;
  if (!std::exchange(has_new_role_, false) && slots_version_ == bus.slots.version() &&
      record_version_ == ownership.version)
    return;
  slots_version_ = bus.slots.version();
  record_version_ = ownership.version;
  const Node& myself = bus.myself();
  std::vector<SlotState> roles(kSlots, SlotState::kElsewhere);
  const SlotState own_role = myself.is_master() ? SlotState::kServed : SlotState::kOfMaster;
  for (const uint16_t slot : bus.slots.slots_of(myself.head())) roles[slot] = own_role;
  for (const auto& [slot, open] : bus.slots.open_slots()) {
    const bool is_ours = bus.slots.owner(slot) == &myself;
    if (open.is_importing != is_ours)
      roles[slot] = is_ours ? SlotState::kMigrating : SlotState::kImporting;
  }
  for_each_slot(ownership.record.gone | slots_in(ownership.unknown_targets), [&](uint16_t slot) {
    if (is_owned(roles[slot])) roles[slot] = SlotState::kElsewhere;
  });

  std::vector<uint16_t> dirty;
  for (const uint16_t slot : std::exchange(bus.lost_slots, {})) {
    if (std::exchange(states_[slot], roles[slot]) != SlotState::kMigrating) dirty.push_back(slot);
    bus.actions->slots.push_back({slot, roles[slot], true});
  }
  if (!dirty.empty()) {
    const std::string more = dirty.size() > 1 ? formatted(" and {} more", dirty.size() - 1) : "";
    bus.note(formatted("Deleting keys in dirty slot {}{}, which another master has taken",
                       dirty.front(), more));
  }
  for (uint32_t slot = 0; slot < kSlots; slot++)
    if (roles[slot] != states_[slot])
      bus.actions->slots.push_back({static_cast<uint16_t>(slot), roles[slot], false});
  states_ = std::move(roles);
}

}  // namespace cobnut::cluster
