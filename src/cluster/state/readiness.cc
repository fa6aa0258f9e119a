#include "cluster/state/readiness.h"

#include "cluster/backups/group.h"

namespace cobnut::cluster {
namespace {

// A replica that was dropped still has a roster that names it. Its master's status shows a newer
// one.
bool is_in_roster(const BusContext& bus) {
  const Node& myself = bus.myself();
  const Roster* const roster = bus.copy.roster.get();
  const BackupMessage* const status = last_status(bus, myself.master->id);
  const auto names_me = [&](const CopyList& list) { return contains(list.copies, myself.id); };
  return roster != nullptr && status != nullptr && status->data_version.roster <= roster->version &&
         std::ranges::all_of(roster->lists, names_me);
}

bool counts_as_copy(const BusContext& bus) {
  const CopyState& copy = bus.copy;
  if (bus.myself().master == nullptr || bus.replication.link_down_ms == kForever ||
      bus.replication.syncs)
    return false;
  const bool has_backups = copy.is_ruled || (copy.roster != nullptr && copy.roster->has_backups());
  return !has_backups || (copy.trust == Trust::kAll && is_in_roster(bus));
}

bool awaits_failing_node(const BusContext& bus) {
  return !bus.replication.syncs &&
         std::ranges::any_of(bus.members.failing(), [&](const Node* node) {
           return bus.is_down || is_in_own_group(bus, *node);
         });
}

}  // namespace

// Tools give out slots and roles only to nodes that are ready. So a node that needs a tool for that
// counts as placed.
NodeReadiness readiness_of(const BusContext& bus, bool is_forming) {
  const Node& myself = bus.myself();
  const bool has_seeds = !bus.settings.seeds.empty();
  const bool is_empty = myself.is_master() && !myself.is_voter();
  if (is_empty && (!has_seeds || (is_forming && bus.slots.voters() == 0)))
    return NodeReadiness::kReady;
  if (!has_seeds && !has_backup_option(bus)) return NodeReadiness::kReady;
  const bool serves = myself.is_voter() && !myself.lacks_data && !bus.copy.is_deposed();
  if (serves || counts_as_copy(bus)) return NodeReadiness::kReady;
  if (awaits_failing_node(bus)) return NodeReadiness::kStranded;
  return is_empty ? NodeReadiness::kJoining : NodeReadiness::kSyncing;
}

}  // namespace cobnut::cluster
