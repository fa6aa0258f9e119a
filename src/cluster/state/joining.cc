#include "cluster/state/joining.h"

#include "cluster/backups/group.h"
#include "cluster/state/groups.h"
#include "cluster/state/roles.h"
#include "cluster/state/zones.h"

namespace cobnut::cluster {
namespace {

using Groups = std::vector<GroupCount>;
using Movers = std::vector<Node*>;  // one of them is to follow another master; in the order of ids

struct Placement {
  Node* node = nullptr;  // nullptr: there is none
  Node* master = nullptr;
};

// The group has no slots, and none are on their way.
bool is_idle(const GroupCount& group) {
  return !group.master->has_slots() && !group.master->shows(scaling_flag::kMigrates);
}

bool is_spare(const GroupCount& group) { return is_idle(group) && group.copies == 1; }

// The nodes that a new group could get. It is negative if the groups with slots lack nodes.
int64_t free_nodes(const BusContext& bus, const Groups& groups) {
  int64_t count = 0;
  for (const GroupCount& group : groups) {
    const int64_t surplus = group.copies - wanted_copies(bus);
    if (is_idle(group) && surplus < 0) {
      count += group.copies;
    } else if (surplus < 0 || bus.settings.allows_replica_migration) {
      count += surplus;
    }
  }
  return count;
}

// With backups, a group begins only if it can become whole. Otherwise its nodes wait as replicas,
// unless they could never leave those groups again.
bool may_begin_group(const BusContext& bus, const Groups& groups) {
  return !needs_backed_takers(bus) || !bus.settings.allows_replica_migration ||
         free_nodes(bus, groups) >= wanted_copies(bus);
}

// The smallest group with slots. nullptr: there is none.
Node* smallest_voter(const Groups& groups) {
  const GroupCount* best = nullptr;
  for (const GroupCount& group : groups)
    if (group.master->has_slots() && (best == nullptr || group.copies < best->copies))
      best = &group;
  return best != nullptr ? best->master : nullptr;
}

// The smallest group with too few copies. Those with slots come first, and an empty master on its
// own comes last. Among equals, a group comes first to which a mover would add a zone, and a new
// group begins in the zone with the fewest masters. nullptr: there is none.
Node* lacking_master(const BusContext& bus, const Groups& groups, const Zones& zones,
                     const Movers& movers) {
  const auto rank = [&](const GroupCount& group) {
    const Node& master = *group.master;
    const auto adds_zone = [&](const Node* node) { return zones.mates_in(master, *node) == 0; };
    return std::tuple(!master.has_slots(), is_spare(group), group.copies,
                      std::ranges::none_of(movers, adds_zone),
                      is_spare(group) ? zones.masters(master) : 0, -zones.unplaced(master));
  };
  const bool may_begin = may_begin_group(bus, groups);
  const GroupCount* best = nullptr;
  for (const GroupCount& group : groups) {
    if (group.copies >= wanted_copies(bus) || (is_idle(group) && !may_begin)) continue;
    if (best == nullptr || rank(group) < rank(*best)) best = &group;
  }
  return best != nullptr ? best->master : nullptr;
}

// The master of a node that no group needs. nullptr: the node waits, because a failing node may
// come back and make a new group possible.
Node* host_of_extra_node(const BusContext& bus, const Groups& groups) {
  return bus.members.failing().empty() ? smallest_voter(groups) : nullptr;
}

// The mover that spreads the copies best: over the zones of the group that it joins, and of the one
// that it leaves. The fullest zone goes first, or its last nodes would be left with each other.
// nullptr: there is none.
Node* first_mover(const Zones& zones, Movers movers, const Node* master) {
  std::erase(movers, master);
  if (master == nullptr || movers.empty()) return nullptr;
  return *std::ranges::min_element(movers, {}, [&](const Node* node) {
    return std::tuple(zones.mates_in(*master, *node) - zones.mates_in(node->head(), *node),
                      -zones.unplaced(*node), -zones.masters(*node));
  });
}

// If all groups are whole, an empty master begins a new one.
Placement place_spare(const BusContext& bus, const Groups& groups) {
  Movers spares;
  for (const GroupCount& group : groups)
    if (is_spare(group)) spares.push_back(group.master);
  if (wanted_copies(bus) == 1 || spares.empty()) return {};
  const Zones zones(bus, groups);
  Node* master = lacking_master(bus, groups, zones, spares);
  if (master == nullptr) master = host_of_extra_node(bus, groups);
  return {first_mover(zones, spares, master), master};
}

Movers replicas_of(const BusContext& bus, const Node& master) {
  Movers replicas;
  for (const auto& node : bus.members.all())
    if (node->master == &master && node->shows(scaling_flag::kBalances) && !node->is_failing())
      replicas.push_back(node.get());
  std::ranges::sort(replicas, {}, [](const Node* node) { return node->id.bytes(); });
  return replicas;
}

// The master that this replica should follow in place of its own. nullptr: it stays. One replica
// goes at a time, from a group that cannot become whole, or else from the largest if that has too
// many.
Node* better_master(const BusContext& bus, const Groups& groups) {
  const Node& myself = bus.myself();
  const auto own = std::ranges::find(groups, myself.master, &GroupCount::master);
  if (own == groups.end() || !bus.settings.allows_replica_migration) return nullptr;
  const bool is_stunted =
      is_idle(*own) && own->copies < wanted_copies(bus) && !may_begin_group(bus, groups);
  const bool has_surplus = own == std::ranges::max_element(groups, {}, &GroupCount::copies) &&
                           own->copies > wanted_copies(bus);
  if (!is_stunted && !has_surplus) return nullptr;
  Groups takers = groups;
  if (!needs_backed_takers(bus)) std::erase_if(takers, is_spare);  // it gets slots as it is
  const Zones zones(bus, groups);
  const Movers replicas = replicas_of(bus, *own->master);
  Node* master = lacking_master(bus, takers, zones, replicas);
  if (master == nullptr && is_stunted) master = host_of_extra_node(bus, groups);
  return first_mover(zones, replicas, master) == &myself ? master : nullptr;
}

// While a master is failing, nobody knows which of its replicas will remain one.
bool may_pick_roles(const BusContext& bus) {
  return !bus.is_down && std::ranges::none_of(bus.members.failing(), &Node::has_slots) &&
         knows_all_roles(bus);
}

// The master that this node follows if its group has ended without it. nullptr: it stays.
Node* refuge(const BusContext& bus) {
  const Node& myself = bus.myself();
  const bool needs_one = myself.is_master() && !myself.has_slots() && is_left_behind(bus) &&
                         !bus.settings.seeds.empty() && !myself.shows(scaling_flag::kLeaves);
  return needs_one && knows_all_roles(bus) ? smallest_voter(balancing_groups(bus)) : nullptr;
}

}  // namespace

bool has_node_to_place(const BusContext& bus) {
  return place_spare(bus, balancing_groups(bus)).node != nullptr;
}

const Node* group_to_dissolve(const BusContext& bus) {
  if (!needs_backed_takers(bus)) return nullptr;
  const Groups groups = balancing_groups(bus);
  const Node* chosen = nullptr;
  int64_t voters = 0;
  for (const GroupCount& group : groups) {
    if (!group.master->has_slots()) continue;
    voters++;
    if (group.copies > bus.settings.backup_count) continue;
    if (chosen == nullptr || group.master->slot_count < chosen->slot_count) chosen = group.master;
  }
  const auto lends = [&](const GroupCount& group) {
    return group.copies > wanted_copies(bus) && bus.settings.allows_replica_migration;
  };
  return voters > kVotersToKeep && std::ranges::none_of(groups, lends) ? chosen : nullptr;
}

void Joining::tick(BusContext& bus) {
  if (Node* const master = refuge(bus)) return fill(bus, *master);
  if (!bus.myself().shows(scaling_flag::kBalances) || bus.myself().has_slots() ||
      !may_pick_roles(bus))
    return lacking_.reset();
  const Groups groups = balancing_groups(bus);
  const Placement next = place_spare(bus, groups);
  // An earlier master of this group is about to follow this one.
  if (next.node == &bus.myself() && may_end_group(bus) && !is_in_own_group(bus, *next.master))
    return fill(bus, *next.master);
  Node* const better = next.node == nullptr ? better_master(bus, groups) : nullptr;
  if (better == nullptr) return lacking_.reset();
  if (std::exchange(lacking_, better->id) != better->id) lacks_since_ms_ = bus.now_ms;
  if (bus.since(lacks_since_ms_) >= kRegroupMs && may_leave_group(bus)) fill(bus, *better);
}

void Joining::fill(BusContext& bus, Node& master) {
  bus.note("This node joins the shard of " + master.label());
  lacking_.reset();
  follow(bus, master);
}

}  // namespace cobnut::cluster
