#include "cluster/backups/floor.h"

#include <algorithm>

#include "cluster/backups/own_replica_set.h"

namespace cobnut::cluster {
namespace {

// A failed replica counts until it is forgotten, or another node has its address. Otherwise the
// floor would end when it is needed. A replica that has accepted a later epoch does not count. It
// helps only after a new election, which waits until the failed ones have left the in-sync set.
int64_t count_own_replicas(const BusContext& bus) {
  return std::ranges::count_if(bus.members.others(), [&](const auto& node) {
    if (node->master != &bus.myself() || node->make != Node::Make::kCobnut ||
        node->has(node_flag::kNoAddress))
      return false;
    const BackupMessage* const status = last_status(bus, node->id);
    return status == nullptr || status->promise <= bus.copy.term;
  });
}

}  // namespace

// A member is assumed to hold data until it reports that it only votes.
NodeIds members_with_data(const BusContext& bus, const CopyList& list) {
  NodeIds members = list.witnesses;
  std::erase_if(members, [&](const NodeId& id) {
    const Node* const node = bus.members.find(id.bytes());
    return node != nullptr && node->only_votes;
  });
  return members;
}

// Returns the minimum number of synchronous replicas. In a cluster, the default is 1 if the shard
// has a spare, and else 0. In a failover group it is the number of replicas that the master has
// left after a minority of the group fails. That is 2 with five data nodes. With three or more data
// nodes, the default is at least 1.
size_t floor_of(const BusContext& bus, const CopyList& list) {
  const BusSettings& settings = bus.settings;
  if (!settings.keeps(Safeguard::kFloor)) return 0;
  const auto backups = static_cast<int64_t>(list.backup_count);
  int64_t replicas = backups, by_default = 0;
  if (bus.rules.roster_follows_members) {
    replicas = std::ssize(members_with_data(bus, list)) - 1;
    const int64_t minority = (std::ssize(list.witnesses) - 1) / 2;
    by_default = std::min(replicas - 1, std::max<int64_t>(replicas - minority, 1));
  } else if (count_own_replicas(bus) > backups) {
    by_default = 1;
  }
  const int64_t chosen = settings.min_backup_count < 0 ? by_default : settings.min_backup_count;
  const int64_t wanted = std::max(chosen, settings.min_replicas_to_write);
  return static_cast<size_t>(std::max<int64_t>(std::min({wanted, backups, replicas}), 0));
}

// If `list` has too few replicas, adds all previous in-sync nodes (`last`), so that whichever
// catches up first can acknowledge writes. Other members are a last resort, because they may have
// lost their data. With such a node in the set, an election needs answers from more nodes.
void raise_to_floor(const BusContext& bus, const NodeIds& last, CopyList& list) {
  const size_t floor = floor_of(bus, list);
  const auto add_if_short = [&](const NodeIds& more) {
    if (list.backups() >= floor) return;
    for (const NodeId& copy : more) add_once(list.copies, copy);
  };
  add_if_short(last);
  if (bus.rules.roster_follows_members) add_if_short(members_with_data(bus, list));
  std::sort(list.copies.begin(), list.copies.end());
}

}  // namespace cobnut::cluster
