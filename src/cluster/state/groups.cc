#include "cluster/state/groups.h"

#include <unordered_map>

namespace cobnut::cluster {
namespace {

constexpr int64_t kArrivalMs = 1000;  // nodes that start together find each other within this time

bool stays(const Node& node) { return !node.is_failing() && !node.shows(scaling_flag::kLeaves); }

}  // namespace

int64_t wanted_copies(const BusContext& bus) {
  return 1 + bus.settings.backup_count + bus.settings.async_backup_count;
}

std::vector<GroupCount> staying_groups(const BusContext& bus) {
  std::unordered_map<const Node*, int64_t> replicas;
  for (const auto& node : bus.members.all())
    if (node->master != nullptr && stays(*node)) replicas[node->master]++;
  std::vector<GroupCount> groups;
  for (const auto& node : bus.members.all())
    if (node->is_master() && stays(*node)) groups.push_back({node.get(), 1 + replicas[node.get()]});
  std::ranges::sort(groups, {}, [](const GroupCount& group) { return group.master->id.bytes(); });
  return groups;
}

std::vector<GroupCount> balancing_groups(const BusContext& bus) {
  std::vector<GroupCount> groups = staying_groups(bus);
  std::erase_if(groups, [](const GroupCount& group) {
    return !group.master->shows(scaling_flag::kBalances);
  });
  return groups;
}

bool needs_backed_takers(const BusContext& bus) {
  return bus.settings.backup_count > 0 && bus.settings.keeps(Safeguard::kBackedTakers);
}

// A master of an older version does not show the flag.
bool is_backed(const BusContext& bus, const GroupCount& group) {
  return group.copies > bus.settings.backup_count &&
         (group.master->shows(scaling_flag::kBacked) || group.master->predates_records());
}

bool knows_all_roles(const BusContext& bus) {
  return std::ranges::all_of(bus.members.others(), [&](const auto& node) {
    if (bus.since(node->added_ms) < kArrivalMs) return false;
    return node->is_failing() || (node->knows_us && node->answered_ping_ms != kNever &&
                                  (node->is_master() || node->master != nullptr));
  });
}

}  // namespace cobnut::cluster
