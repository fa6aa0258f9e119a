#include "cluster/state/replica_sets.h"

#include <unordered_map>

namespace cobnut::cluster {
namespace {

constexpr int64_t kArrivalMs = 1000;  // nodes that start together find each other within this time

bool stays(const Node& node) { return !node.is_failing() && !node.shows(scaling_flag::kLeaves); }

}  // namespace

int64_t wanted_copies(const BusContext& bus) {
  return 1 + bus.settings.backup_count + bus.settings.async_backup_count;
}

std::vector<ReplicaSet> staying_replica_sets(const BusContext& bus) {
  std::unordered_map<const Node*, int64_t> replicas;
  for (const auto& node : bus.members.all())
    if (node->master != nullptr && stays(*node)) replicas[node->master]++;
  std::vector<ReplicaSet> sets;
  for (const auto& node : bus.members.all())
    if (node->is_master() && stays(*node)) sets.push_back({node.get(), 1 + replicas[node.get()]});
  std::ranges::sort(sets, {}, [](const ReplicaSet& set) { return set.master->id.bytes(); });
  return sets;
}

std::vector<ReplicaSet> balancing_replica_sets(const BusContext& bus) {
  std::vector<ReplicaSet> sets = staying_replica_sets(bus);
  std::erase_if(sets,
                [](const ReplicaSet& set) { return !set.master->shows(scaling_flag::kBalances); });
  return sets;
}

bool needs_backed_takers(const BusContext& bus) {
  return bus.settings.backup_count > 0 && bus.settings.keeps(Safeguard::kBackedTakers);
}

bool is_backed(const BusContext& bus, const ReplicaSet& set) {
  return set.copies > bus.settings.backup_count && set.master->shows(scaling_flag::kBacked);
}

bool knows_all_roles(const BusContext& bus) {
  return std::ranges::all_of(bus.members.others(), [&](const auto& node) {
    if (bus.since(node->added_ms) < kArrivalMs) return false;
    return node->is_failing() || (node->knows_us && node->answered_ping_ms != kNever &&
                                  (node->is_master() || node->master != nullptr));
  });
}

}  // namespace cobnut::cluster
