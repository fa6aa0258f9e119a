// The base class of SlotExport and SlotImport, and the context that they share. Owner: the slot
// migrator's thread.
#pragma once

#include <string>
#include <vector>

#include "cluster/slot_migration/migration_host.h"
#include "cluster/slot_migration/migration_status.h"

namespace cobnut::cluster {

// A target says CAPA with this and the id of its group.
constexpr Bytes kReplicaSetCapability = "group:";
// A source says CAPA with this if it wants to hear STORED.
constexpr Bytes kProgressCapability = "progress";

struct MigrationSettings {
  std::vector<std::string> login;  // the arguments after AUTH; empty: there is no password
  int64_t silence_ms = 0;          // after this silence the other side counts as gone
  int64_t closed_ms = 0;           // how long commands may wait for closed slots
};

struct MigrationContext {
  MigrationHost& host;
  MigrationSettings settings;
  MigrationStatus status;
};

// The slots of the set that the view gives to the node `id`.
SlotSet owned_by(const ClusterView& view, const SlotSet& slots, Bytes id);
// The node that leads the other group of a migration now. nullptr: the view knows none.
const NodeView* peer_master(const ClusterView& view, const MigrationRecord& record);
// Whether a replica of this node may be of a version that knows only the records of migrations.
bool has_older_replica(const ClusterView& view);
std::string replica_set_of(const NodeView& node);

class SlotMigration {
 public:
  // In how many milliseconds step() is due again, unless bytes arrive before.
  static constexpr int64_t kAtOnce = 0, kSoon = 1, kLater = 20;
  static constexpr int64_t kOver = -1;  // the object is to be destroyed
  static constexpr int64_t kAckEveryMs = 1000;

  virtual ~SlotMigration() = default;
  virtual const std::string& name() const = 0;
  virtual bool is_import() const = 0;
  virtual int64_t step(int64_t now_ms) = 0;
};

}  // namespace cobnut::cluster
