#include "cluster/backups/floor.h"

namespace cobnut::cluster {

// A member that has not answered since this node started counts as one with data.
NodeIds members_with_data(const BusContext& bus, const CopyList& list) {
  NodeIds members = list.witnesses;
  std::erase_if(members, [&](const NodeId& id) {
    const Node* const node = bus.members.find(id.bytes());
    return node != nullptr && node->only_votes;
  });
  return members;
}

// By default a group keeps as many backups as it still has after the loss of a minority. It keeps
// at least one, if that is left after the loss of one member.
size_t floor_of(const BusContext& bus, const CopyList& list) {
  const BusSettings& settings = bus.settings;
  if (!settings.keeps(Safeguard::kFloor)) return 0;
  const auto backups = static_cast<int64_t>(list.backup_count);
  int64_t replicas = backups, by_default = 0;
  if (bus.rules.roster_follows_members) {
    replicas = std::ssize(members_with_data(bus, list)) - 1;
    const int64_t minority = (std::ssize(list.witnesses) - 1) / 2;
    by_default = std::min(replicas - 1, std::max<int64_t>(replicas - minority, 1));
  }
  const int64_t chosen = settings.min_backup_count < 0 ? by_default : settings.min_backup_count;
  const int64_t wanted = std::max(chosen, settings.min_replicas_to_write);
  return static_cast<size_t>(std::max<int64_t>(std::min({wanted, backups, replicas}), 0));
}

// All of them are added, because the master cannot know which one will answer first. The copies of
// `last` come first, since another member may have lost its data and would hold up an election.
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
