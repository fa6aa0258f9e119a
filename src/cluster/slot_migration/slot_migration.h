// The base class of SlotExport and SlotImport, and the context that they share. Owner: the slot
// migrator's thread.
#pragma once

#include <string>
#include <vector>

#include "cluster/slot_migration/migration_host.h"
#include "cluster/slot_migration/migration_status.h"

namespace cobnut::cluster {

// A target sends CAPA with this prefix and the id of its replica set, to show who has answered.
constexpr Bytes kReplicaSetCapability = "group:";
// A source sends CAPA with this word to ask for STORED reports.
constexpr Bytes kProgressCapability = "progress";

struct MigrationSettings {
  std::vector<std::string> login;  // the arguments of AUTH, or empty if there is no password
  int64_t silence_ms = 0;          // after this silence the other side counts as gone
  int64_t closed_ms = 0;           // how long commands may wait for closed slots
};

struct MigrationContext {
  MigrationHost& host;
  MigrationSettings settings;
  MigrationStatus status;
};

// Returns those of `slots` that the node `id` owns in the view.
SlotSet owned_by(const ClusterView& view, const SlotSet& slots, Bytes id);
// Returns the current master of the migration's other replica set, or nullptr if the view has none.
const NodeView* peer_master(const ClusterView& view, const MigrationRecord& record);
// Returns whether a replica of this node may run an older version, which knows the records of
// migrations but not the SlotRecord.
bool has_older_replica(const ClusterView& view);
std::string replica_set_of(const NodeView& node);

class SlotMigration {
 public:
  // step() returns in how many milliseconds it is due again, unless bytes arrive before then.
  static constexpr int64_t kAtOnce = 0, kSoon = 1, kLater = 20;
  static constexpr int64_t kOver = -1;  // the migration has ended, and the caller destroys it
  static constexpr int64_t kAckEveryMs = 1000;

  virtual ~SlotMigration() = default;
  virtual const std::string& name() const = 0;
  virtual bool is_import() const = 0;
  virtual int64_t step(int64_t now_ms) = 0;
};

}  // namespace cobnut::cluster
