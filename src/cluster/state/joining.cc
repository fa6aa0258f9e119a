#include "cluster/state/joining.h"

#include <unordered_map>

#include "cluster/backups/own_replica_set.h"
#include "cluster/state/replica_sets.h"
#include "cluster/state/roles.h"
#include "cluster/state/zones.h"

namespace cobnut::cluster {
namespace {

using ReplicaSets = std::vector<ReplicaSet>;
// Lists nodes in the order of their ids. One of them is to follow another master.
using Movers = std::vector<Node*>;

struct Placement {
  Node* node = nullptr;  // It is nullptr if no node has to move.
  Node* master = nullptr;
};

// Returns true if the replica set has no slots, and none are on their way to it.
bool is_idle(const ReplicaSet& set) {
  return !set.master->has_slots() && !set.master->shows(scaling_flag::kMigrates);
}

bool is_spare(const ReplicaSet& set) { return is_idle(set) && set.copies == 1; }

// Returns how many nodes a new replica set could get. That is negative if the sets with slots lack
// nodes.
int64_t free_nodes(const BusContext& bus, const ReplicaSets& sets) {
  int64_t count = 0;
  for (const ReplicaSet& set : sets) {
    const int64_t surplus = set.copies - wanted_copies(bus);
    if (is_idle(set) && surplus < 0) {
      count += set.copies;
    } else if (surplus < 0 || bus.settings.allows_replica_migration) {
      count += surplus;
    }
  }
  return count;
}

// With backups, a replica set begins only if it can become whole. Otherwise its nodes wait as
// replicas, unless they could never leave those replica sets again.
bool may_begin_replica_set(const BusContext& bus, const ReplicaSets& sets) {
  return !needs_backed_takers(bus) || !bus.settings.allows_replica_migration ||
         free_nodes(bus, sets) >= wanted_copies(bus);
}

// Returns the master of the smallest replica set with slots, or nullptr.
Node* smallest_voter(const ReplicaSets& sets) {
  const ReplicaSet* best = nullptr;
  for (const ReplicaSet& set : sets)
    if (set.master->has_slots() && (best == nullptr || set.copies < best->copies)) best = &set;
  return best != nullptr ? best->master : nullptr;
}

// Returns the master of the smallest replica set with too few copies, or nullptr. Sets with slots
// come first, and a lone empty master comes last. Among equals, a set comes first to which a mover
// would add a zone. A new set begins in the zone with the fewest masters.
Node* lacking_master(const BusContext& bus, const ReplicaSets& sets, const Zones& zones,
                     const Movers& movers) {
  const auto rank = [&](const ReplicaSet& set) {
    const Node& master = *set.master;
    const auto adds_zone = [&](const Node* node) { return zones.mates_in(master, *node) == 0; };
    return std::tuple(!master.has_slots(), is_spare(set), set.copies,
                      std::ranges::none_of(movers, adds_zone),
                      is_spare(set) ? zones.masters(master) : 0, -zones.unplaced(master));
  };
  const bool may_begin = may_begin_replica_set(bus, sets);
  const ReplicaSet* best = nullptr;
  for (const ReplicaSet& set : sets) {
    if (set.copies >= wanted_copies(bus) || (is_idle(set) && !may_begin)) continue;
    if (best == nullptr || rank(set) < rank(*best)) best = &set;
  }
  return best != nullptr ? best->master : nullptr;
}

// Returns the master for a node that no replica set needs. Returns nullptr if the node should wait,
// because a failing node may come back and make a new set possible.
Node* host_of_extra_node(const BusContext& bus, const ReplicaSets& sets) {
  return bus.members.failing().empty() ? smallest_voter(sets) : nullptr;
}

// Returns the mover that spreads the copies best over the zones, both in the replica set that it
// joins and in the one that it leaves, or nullptr. The fullest zone goes first. Otherwise its last
// nodes would be left with each other.
Node* first_mover(const Zones& zones, Movers movers, const Node* master) {
  std::erase(movers, master);
  if (master == nullptr || movers.empty()) return nullptr;
  return *std::ranges::min_element(movers, {}, [&](const Node* node) {
    return std::tuple(zones.mates_in(*master, *node) - zones.mates_in(node->head(), *node),
                      -zones.unplaced(*node), -zones.masters(*node));
  });
}

// If all replica sets are whole, an empty master begins a new one.
Placement place_spare(const BusContext& bus, const ReplicaSets& sets) {
  Movers spares;
  for (const ReplicaSet& set : sets)
    if (is_spare(set)) spares.push_back(set.master);
  if (wanted_copies(bus) == 1 || spares.empty()) return {};
  const Zones zones(bus, sets);
  Node* master = lacking_master(bus, sets, zones, spares);
  if (master == nullptr) master = host_of_extra_node(bus, sets);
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

// Returns the master that this replica should follow in place of its own, or nullptr. One replica
// moves at a time. It comes from a replica set that cannot become complete, or else from the
// largest set if that has too many.
Node* better_master(const BusContext& bus, const ReplicaSets& sets) {
  const Node& myself = bus.myself();
  const auto own = std::ranges::find(sets, myself.master, &ReplicaSet::master);
  if (own == sets.end() || !bus.settings.allows_replica_migration) return nullptr;
  const bool is_stunted =
      is_idle(*own) && own->copies < wanted_copies(bus) && !may_begin_replica_set(bus, sets);
  const bool has_surplus = own == std::ranges::max_element(sets, {}, &ReplicaSet::copies) &&
                           own->copies > wanted_copies(bus);
  if (!is_stunted && !has_surplus) return nullptr;
  ReplicaSets takers = sets;
  if (!needs_backed_takers(bus)) std::erase_if(takers, is_spare);  // it gets slots as it is
  const Zones zones(bus, sets);
  const Movers replicas = replicas_of(bus, *own->master);
  Node* master = lacking_master(bus, takers, zones, replicas);
  if (master == nullptr && is_stunted) master = host_of_extra_node(bus, sets);
  return first_mover(zones, replicas, master) == &myself ? master : nullptr;
}

// While a master is failing, nobody knows which of its replicas will remain one.
bool may_pick_roles(const BusContext& bus) {
  return !bus.is_down && std::ranges::none_of(bus.members.failing(), &Node::has_slots) &&
         knows_all_roles(bus);
}

// Returns the master that this node follows if its replica set has ended without it, or nullptr.
Node* refuge(const BusContext& bus) {
  const Node& myself = bus.myself();
  const bool needs_one = myself.is_master() && !myself.has_slots() && is_left_behind(bus) &&
                         !bus.settings.seeds.empty() && !myself.shows(scaling_flag::kLeaves);
  return needs_one && knows_all_roles(bus) ? smallest_voter(balancing_replica_sets(bus)) : nullptr;
}

// ---- replica migration

// After a failover, the other replicas of the replica set get this long to follow the winner.
constexpr int64_t kOrphanMs = 5000;

using ReplicaCounts = std::unordered_map<const Node*, int64_t>;

bool is_working_replica(const Node& node) { return node.master != nullptr && !node.is_failing(); }

bool is_chosen(const BusContext& bus, const ReplicaCounts& counts) {
  const Node& myself = bus.myself();
  const int64_t ours = counts.at(myself.master);
  const BusSettings& settings = bus.settings;
  const int64_t copies_wanted = settings.backup_count + settings.async_backup_count;
  if (ours < 2 || ours <= std::max(settings.migration_barrier, copies_wanted)) return false;
  return std::ranges::none_of(bus.members.others(), [&](const auto& node) {
    if (!is_working_replica(*node) || node->master->is_failing()) return false;
    const int64_t theirs = counts.at(node->master);
    return theirs > ours || (theirs == ours && node->id < myself.id);
  });
}

// Joining fills that replica set too, and may pick another replica for its zone. Only one may go.
bool is_left_to_joining(const BusContext& bus, const Node& orphan) {
  const auto balances = [](const Node& node) { return node.shows(scaling_flag::kBalances); };
  const Node& myself = bus.myself();
  return wanted_copies(bus) > 1 && balances(myself) && balances(*myself.master) &&
         balances(orphan) && places_by_zone(bus);
}

}  // namespace

bool has_node_to_place(const BusContext& bus) {
  return place_spare(bus, balancing_replica_sets(bus)).node != nullptr;
}

const Node* replica_set_to_dissolve(const BusContext& bus) {
  if (!needs_backed_takers(bus) || !bus.settings.dissolves_unbacked_sets) return nullptr;
  const ReplicaSets sets = balancing_replica_sets(bus);
  const Node* chosen = nullptr;
  int64_t voters = 0;
  for (const ReplicaSet& set : sets) {
    if (!set.master->has_slots()) continue;
    voters++;
    if (set.copies > bus.settings.backup_count) continue;
    if (chosen == nullptr || set.master->slot_count < chosen->slot_count) chosen = set.master;
  }
  const auto lends = [&](const ReplicaSet& set) {
    return set.copies > wanted_copies(bus) && bus.settings.allows_replica_migration;
  };
  return voters > kVotersToKeep && std::ranges::none_of(sets, lends) ? chosen : nullptr;
}

void Joining::tick(BusContext& bus) {
  if (Node* const master = refuge(bus)) return fill(bus, *master);
  if (!bus.myself().shows(scaling_flag::kBalances) || bus.myself().has_slots() ||
      !may_pick_roles(bus))
    return lacking_.reset();
  const ReplicaSets sets = balancing_replica_sets(bus);
  const Placement next = place_spare(bus, sets);
  // An earlier master of this replica set is about to follow this one.
  if (next.node == &bus.myself() && may_end_replica_set(bus) &&
      !is_in_own_replica_set(bus, *next.master))
    return fill(bus, *next.master);
  Node* const better = next.node == nullptr ? better_master(bus, sets) : nullptr;
  if (better == nullptr) return lacking_.reset();
  if (std::exchange(lacking_, better->id) != better->id) lacks_since_ms_ = bus.now_ms;
  if (bus.since(lacks_since_ms_) >= kRefillMs && may_leave_replica_set(bus)) fill(bus, *better);
}

void Joining::fill(BusContext& bus, Node& master) {
  bus.note("This node joins the shard of " + master.label());
  lacking_.reset();
  follow(bus, master);
}

void ReplicaMigration::review(BusContext& bus) {
  const std::map<NodeId, int64_t> before = std::exchange(orphans_, {});
  const Node* master = bus.myself().master;
  if (master == nullptr || master->is_failing() || bus.is_down ||
      !bus.settings.allows_replica_migration)
    return;
  ReplicaCounts counts;
  for (const auto& node : bus.members.all())
    if (is_working_replica(*node)) counts[node->master]++;
  for (const auto& node : bus.members.others()) {
    if (!node->has_slots() || node->is_failing() || !node->has(node_flag::kGetsReplicas) ||
        counts.contains(node.get()) || is_left_to_joining(bus, *node))
      continue;
    orphans_[node->id] = before.contains(node->id) ? before.at(node->id) : bus.now_ms;
  }
  for (const auto& [id, since_ms] : orphans_) {
    if (bus.since(since_ms) < kOrphanMs) continue;
    if (!is_chosen(bus, counts) || !may_leave_replica_set(bus)) return;
    Node& orphan = *bus.members.find(id.bytes());
    bus.note("Master " + orphan.label() + " has no working replica");
    return follow(bus, orphan);
  }
}

}  // namespace cobnut::cluster
