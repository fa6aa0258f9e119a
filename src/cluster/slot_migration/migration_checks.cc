#include "cluster/slot_migration/migration_checks.h"

#include <algorithm>

#include "base/text.h"
#include "cluster/bus_message.h"
#include "cluster/slot_sets.h"

namespace cobnut::cluster {
namespace {

constexpr size_t kIdShown = 128;  // bytes

Status check_node(const ClusterView& view, bool minds_open_slots) {
  if (!view.myself().has(node_flag::kMaster))
    return Error{"Slot migration can only be used on primary nodes."};
  if (view.open_slots.empty() || !minds_open_slots) return Ok{};
  const bool imports = std::ranges::any_of(view.open_slots, &OpenSlot::is_importing);
  return Error{imports ? "Slots are being manually imported" : "Slots are being manually migrated"};
}

// `named`: the slots of earlier ranges. It gets those of these too.
Status check_ranges(const ClusterView& view, const std::vector<SlotRange>& ranges,
                    const NodeView& owner, SlotSet* named) {
  if (ranges.empty()) return Error{"No slot ranges specified"};
  if (ranges.size() > kMigrationRangesMax)
    return Error{"A move has at most " + std::to_string(kMigrationRangesMax) + " ranges of slots"};
  for (const SlotRange& range : ranges) {
    for (uint32_t slot = range.first; slot <= range.last; slot++) {
      if (view.owner_of(slot) == nullptr)
        return Error{"Slot " + std::to_string(slot) + " has no node served."};
      if (view.owner_of(slot) != &owner) {
        return Error{&owner == &view.myself()
                         ? "Slots are not served by this node."
                         : "Target node does not agree about current slot ownership"};
      }
      if (named->test(slot)) return Error{"Slot ranges in migrations overlap"};
      named->set(slot);
    }
  }
  return Ok{};
}

// A source that resumes has stopped claiming its slots, so the table may show them with any node.
// It gets no verdict while a group other than its own claims one of them. It then asks that group.
Status check_resumed(const ClusterView& view, const std::vector<SlotRange>& ranges,
                     const NodeView& source) {
  const SlotSet claimed = slots_where(slots_in(ranges) & ~view.unclaimed, [&](uint16_t slot) {
    const NodeView* const owner = view.owner_of(slot);
    return owner != nullptr && owner->group_id != source.group_id;
  });
  if (claimed.any()) return Error{"Target node does not agree about current slot ownership"};
  return Ok{};
}

}  // namespace

Status check_exports(const ClusterView& view, const std::vector<ExportRequest>& requests) {
  if (Status fit = check_node(view, true); !fit.ok()) return fit;
  SlotSet named;
  for (const ExportRequest& request : requests) {
    if (Status fit = check_ranges(view, request.ranges, view.myself(), &named); !fit.ok())
      return fit;
    if (!is_node_id(request.target))
      return Error{"Invalid node name: " + printable(request.target, kIdShown)};
    const NodeView* const target = view.find(request.target);
    if (target == nullptr) return Error{"Unknown node name: " + request.target};
    if (target == &view.myself()) return Error{"Target node can not be this node."};
    if (!target->has(node_flag::kMaster)) return Error{"Target node is not a master"};
  }
  return Ok{};
}

Status check_import(const ClusterView& view, const ImportRequest& request) {
  if (Status fit = check_node(view, !request.resumes); !fit.ok()) return fit;
  if (!is_node_id(request.name)) return Error{"The name of a move has 40 hex digits"};
  const NodeView* const source = is_node_id(request.source) ? view.find(request.source) : nullptr;
  if (source == nullptr) return Error{"Target node does not know the source node"};
  if (source == &view.myself()) return Error{"Source node is target node itself"};
  if (request.resumes && source->keeps_records) return check_resumed(view, request.ranges, *source);
  SlotSet named;
  return check_ranges(view, request.ranges, *source, &named);
}

}  // namespace cobnut::cluster
