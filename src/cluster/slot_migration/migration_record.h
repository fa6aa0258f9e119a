// A MigrationRecord is what a replica set remembers of a slot migration. It is stored with the data
// under the name "move:<name>" (server_state/replica_set_records.h), so a new or restarted master
// has it. Its value is a line such as
//
//   given <id of the other master> <id of its replica set> 0-99 200-200
//
// A second record, "move-of:<name>", has the id of the replica set that stored the first. It is
// separate because version 0.1 could not read a longer line. That version writes no second record.
#pragma once

#include <optional>
#include <string>

#include "cluster/slot_sets.h"

namespace cobnut::cluster {

struct MigrationRecord {
  enum class Kind : uint8_t {
    kGiven,     // at the source: only the target may serve the slots, unless it refuses
    kArriving,  // at the target: the keys are not complete
    kTaken,     // at the target: all keys have arrived, and the source has granted the slots
    kDropped,   // the keys are to be dropped: the target refuses, or the source has lost the slots
  };
  static constexpr Bytes kPrefix = "move:", kReplicaSetPrefix = "move-of:";

  std::string name;
  Kind kind = Kind::kArriving;
  std::string peer, peer_replica_set;
  SlotSet slots;
  std::string replica_set = {};  // the replica set that stored this record; empty if unknown

  bool operator==(const MigrationRecord&) const = default;
};

std::string value_of(const MigrationRecord& record);
// Parses a stored record. Returns nullopt if it is not a migration's record, or is malformed.
std::optional<MigrationRecord> read_migration_record(Bytes full_name, Bytes value);

}  // namespace cobnut::cluster
