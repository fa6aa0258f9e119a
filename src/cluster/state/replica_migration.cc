#include "cluster/state/replica_migration.h"

#include <unordered_map>

#include "cluster/backups/own_replica_set.h"
#include "cluster/state/roles.h"
#include "cluster/state/zones.h"

namespace cobnut::cluster {
namespace {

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
