// What a group remembers of a migration. It is a group record (server_state/group_records.h) named
// "move:<name>", so a new or restarted master has it. Its value is a line such as
//
//   given <id of the other master> <id of its group> 0-99 200-200
//
// The record "move-of:<name>" has the id of the group itself. Version 0.1 would not read a longer
// line, and writes no such record.
#pragma once

#include <optional>
#include <string>

#include "cluster/slot_sets.h"

namespace cobnut::cluster {

struct MigrationRecord {
  enum class Kind : uint8_t {
    kGiven,     // at the source: only the target may serve the slots, unless it refuses
    kArriving,  // at the target: the keys are not complete
    kTaken,     // at the target: they are, and the source has granted the slots
    kDropped,   // the keys are to be dropped: the target refuses, or the source has lost the slots
  };
  static constexpr Bytes kPrefix = "move:", kReplicaSetPrefix = "move-of:";

  std::string name;
  Kind kind = Kind::kArriving;
  std::string peer, peer_replica_set;
  SlotSet slots;
  std::string replica_set = {};  // the group that stored this record; empty if unknown

  bool operator==(const MigrationRecord&) const = default;
};

std::string value_of(const MigrationRecord& record);
// nullopt: it is another kind of group record, or malformed.
std::optional<MigrationRecord> read_migration_record(Bytes full_name, Bytes value);

}  // namespace cobnut::cluster
