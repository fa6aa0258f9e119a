#include "cluster/state/zones.h"

namespace cobnut::cluster {
namespace {

bool takes_part_in_joining(const Node& node) {
  return node.shows(scaling_flag::kBalances) && !node.is_failing();
}

template <typename Key>
int64_t count_at(const std::map<Key, int64_t>& counts, const Key& key) {
  const auto found = counts.find(key);
  return found == counts.end() ? 0 : found->second;
}

}  // namespace

bool places_by_zone(const BusContext& bus) {
  return std::ranges::none_of(bus.members.all(), [](const auto& node) {
    return node->zone == 0 && takes_part_in_joining(*node);
  });
}

bool is_confined_to_zone(const BusContext& bus) {
  const Node& myself = bus.myself();
  if (myself.zone == 0 || !myself.has_slots()) return false;
  bool has_replica = false, has_other_zone = false;
  for (const auto& node : bus.members.others()) {
    if (node->master == &myself && node->zone != myself.zone) return false;
    has_replica |= node->master == &myself;
    has_other_zone |= node->zone != 0 && node->zone != myself.zone;
  }
  return has_replica && has_other_zone;
}

Zones::Zones(const BusContext& bus, const std::vector<ReplicaSet>& sets) {
  if (!places_by_zone(bus)) return;
  for (const auto& node : bus.members.all())
    if (takes_part_in_joining(*node)) copies_[{&node->head(), node->zone}]++;
  for (const ReplicaSet& set : sets) {
    if (set.master->has_slots() || set.copies > 1) masters_[set.master->zone]++;
    if (set.copies >= wanted_copies(bus)) continue;
    for (auto at = copies_.lower_bound({set.master, 0});
         at != copies_.end() && at->first.first == set.master; ++at)
      unplaced_[at->first.second] += at->second;
  }
}

int64_t Zones::mates_in(const Node& master, const Node& node) const {
  const int64_t copies = count_at(copies_, {&master, node.zone});
  return copies > 0 && &node.head() == &master ? copies - 1 : copies;
}

int64_t Zones::unplaced(const Node& node) const { return count_at(unplaced_, node.zone); }

int64_t Zones::masters(const Node& node) const { return count_at(masters_, node.zone); }

}  // namespace cobnut::cluster
