#include "cluster/state/joining.h"

#include "cluster/state/groups.h"
#include "cluster/state/roles.h"

namespace cobnut::cluster {
namespace {

// After a failover or a restart, a group gets this long to become whole by itself.
constexpr int64_t kLackMs = 5000;

struct Placement {
  Node* node = nullptr;  // nullptr: there is none
  Node* master = nullptr;
};

int64_t wanted_copies(const BusContext& bus) {
  return 1 + bus.settings.backup_count + bus.settings.async_backup_count;
}

bool is_spare(const GroupCount& group) {
  return !group.master->is_voter() && group.copies == 1 &&
         !group.master->shows(scaling_flag::kMoves);
}

// The smallest group with too few copies. Those with slots come first. nullptr: there is none.
Node* lacking_master(const BusContext& bus, const std::vector<GroupCount>& groups) {
  const auto rank = [](const GroupCount& group) {
    return std::pair(!group.master->is_voter(), group.copies);
  };
  const GroupCount* best = nullptr;
  for (const GroupCount& group : groups) {
    if (is_spare(group) || group.copies >= wanted_copies(bus)) continue;
    if (best == nullptr || rank(group) < rank(*best)) best = &group;
  }
  return best != nullptr ? best->master : nullptr;
}

// If all groups are whole, the first empty master begins a new one.
Placement place_spare(const BusContext& bus, const std::vector<GroupCount>& groups) {
  if (wanted_copies(bus) == 1) return {};
  Node* master = lacking_master(bus, groups);
  for (const GroupCount& group : groups) {
    if (!is_spare(group)) continue;
    if (master != nullptr) return {group.master, master};
    master = group.master;
  }
  return {};
}

// The smallest id in the largest group, if that has too many.
bool is_first_surplus(const BusContext& bus, const std::vector<GroupCount>& groups) {
  const Node& myself = bus.myself();
  const auto largest = std::ranges::max_element(groups, {}, &GroupCount::copies);
  if (largest == groups.end() || largest->master != myself.master ||
      largest->copies <= wanted_copies(bus) || !bus.settings.allows_replica_migration)
    return false;
  return std::ranges::none_of(bus.members.others(), [&](const auto& node) {
    return node->master == myself.master && node->shows(scaling_flag::kBalances) &&
           !node->is_failing() && node->id < myself.id;
  });
}

// While a master is failing, nobody knows which of its replicas will remain one.
bool may_pick_roles(const BusContext& bus) {
  return !bus.is_down && std::ranges::none_of(bus.members.failing(), &Node::is_voter) &&
         knows_all_roles(bus);
}

}  // namespace

bool has_node_to_place(const BusContext& bus) {
  return place_spare(bus, balancing_groups(bus)).node != nullptr;
}

void Joining::tick(BusContext& bus) {
  if (!bus.myself().shows(scaling_flag::kBalances) || bus.myself().is_voter() ||
      !may_pick_roles(bus))
    return lacking_.reset();
  const std::vector<GroupCount> groups = balancing_groups(bus);
  const Placement next = place_spare(bus, groups);
  const bool lends = next.node == nullptr && is_first_surplus(bus, groups);
  Node* const lacking = lends ? lacking_master(bus, groups) : nullptr;
  if (next.node == &bus.myself()) return fill(bus, *next.master);
  if (lacking == nullptr) return lacking_.reset();
  if (std::exchange(lacking_, lacking->id) != lacking->id) lacks_since_ms_ = bus.now_ms;
  if (bus.since(lacks_since_ms_) >= kLackMs) fill(bus, *lacking);
}

void Joining::fill(BusContext& bus, Node& master) {
  bus.note("The group of " + master.label() + " lacks a copy");
  lacking_.reset();
  follow(bus, master);
}

}  // namespace cobnut::cluster
