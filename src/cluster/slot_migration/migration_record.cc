#include "cluster/slot_migration/migration_record.h"

#include <algorithm>
#include <array>

#include "base/text.h"
#include "cluster/bus_message.h"

namespace cobnut::cluster {
namespace {

constexpr std::array<Bytes, 4> kKindNames = {"given", "arriving", "taken", "dropped"};

}  // namespace

std::string value_of(const MigrationRecord& record) {
  return std::string(kKindNames[static_cast<size_t>(record.kind)]) + " " + record.peer + " " +
         record.peer_replica_set + " " + ranges_text(record.slots);
}

std::optional<MigrationRecord> read_migration_record(Bytes full_name, Bytes value) {
  if (!full_name.starts_with(MigrationRecord::kPrefix)) return std::nullopt;
  const auto* const kind = std::ranges::find(kKindNames, take_until(value, ' '));
  if (kind == kKindNames.end()) return std::nullopt;
  MigrationRecord record;
  record.name = full_name.substr(MigrationRecord::kPrefix.size());
  record.kind = static_cast<MigrationRecord::Kind>(kind - kKindNames.begin());
  record.peer = take_until(value, ' ');
  record.peer_replica_set = take_until(value, ' ');
  if (!is_node_id(record.name) || !is_node_id(record.peer) || !is_node_id(record.peer_replica_set))
    return std::nullopt;
  const std::optional<SlotSet> slots = read_ranges(value);
  if (!slots) return std::nullopt;
  record.slots = *slots;
  return record;
}

}  // namespace cobnut::cluster
