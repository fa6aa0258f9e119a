// The base class of SlotExport and SlotImport, and the context that they share. Owner: the slot
// migrator's thread.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "cluster/slot_migration/migration_host.h"
#include "cluster/slot_migration/migration_status.h"
#include "peer/login.h"

namespace cobnut::cluster {

// A target sends CAPA with this prefix and the id of its replica set, to show who has answered.
constexpr Bytes kReplicaSetCapability = "group:";
// A source sends CAPA with this word to ask for STORED reports.
constexpr Bytes kProgressCapability = "progress";

struct MigrationSettings {
  Login login;
  int64_t silence_ms = 0;  // after this silence the other side counts as gone
  int64_t closed_ms = 0;   // how long commands may wait for closed slots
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
std::string replica_set_of(const NodeView& node);

class SlotMigration {
 public:
  // step() returns in how many milliseconds it is due again, unless bytes arrive before then.
  static constexpr int64_t kAtOnce = 0, kSoon = 1, kLater = 20;
  static constexpr int64_t kOver = -1;  // the migration has ended, and the caller destroys it
  static constexpr int64_t kAckEveryMs = 1000;

  virtual ~SlotMigration() = default;
  const std::string& name() const { return record_.name; }
  virtual bool is_import() const = 0;
  virtual int64_t step(int64_t now_ms) = 0;

 protected:
  SlotMigration(MigrationContext& context, MigrationRecord record,
                std::unique_ptr<MigrationLink> link = nullptr)
      : context_(context), record_(std::move(record)), link_(std::move(link)) {}

  MigrationContext& context_;
  MigrationHost& host_ = context_.host;
  MigrationRecord record_;
  const uint64_t role_epoch_ = host_.role_epoch();
  std::unique_ptr<MigrationLink> link_;
};

}  // namespace cobnut::cluster
