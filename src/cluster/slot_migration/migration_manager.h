// All migrations from and to one node: it begins them, steps them, and finds those that an earlier
// master has left. It has no thread, socket or clock of its own. slot_migrator.h gives it these.
#pragma once

#include <memory>
#include <vector>

#include "cluster/bus_step.h"
#include "cluster/slot_migration/leftovers.h"

namespace cobnut::cluster {

class MigrationManager {
 public:
  MigrationManager(MigrationHost& host, MigrationSettings settings)
      : context_{host, std::move(settings)} {}

  // -- any thread
  MigrationStatus& status() { return context_.status; }
  const MigrationStatus& status() const { return context_.status; }
  // Adds all of these migrations to the status, or none. `names` has one for each. Pass the result
  // on to begin_exports().
  Result<std::vector<MigrationRecord>> admit_exports(const std::vector<ExportRequest>& requests,
                                                     const std::vector<std::string>& names);
  Status check(const ImportRequest& request) const;
  // Amends what the bus tells the shards, by the records of migrations. Slots that are given away
  // are not served, and keys that were taken are not dropped. REQUIRES: all shards are held.
  void amend(std::vector<action::SetSlot>& changes) const;
  std::optional<SlotSet> hidden_slots() const;

  // -- the start. REQUIRES: a job
  // Erases a master's records that prove nothing. Then it takes out the slots whose keys are here
  // because of a migration, so that the bus does not open them.
  void prepare(input::Start& start);

  // -- the slot migrator's thread
  void set_settings(MigrationSettings settings) { context_.settings = std::move(settings); }
  void begin_exports(const std::vector<MigrationRecord>& records);
  void begin_import(std::unique_ptr<MigrationLink> link, const ImportRequest& request);
  // Returns when it is due again, unless bytes arrive before.
  int64_t step(int64_t now_ms);
  void end_all() { migrations_.clear(); }

 private:
  MigrationStatus::Entry entry_of(const MigrationRecord& record, bool is_import) const;
  MigrationRecord record_of(const ImportRequest& request) const;
  void check_foreign_records();
  bool check_records();

  MigrationContext context_;

  // -- the slot migrator's thread
  std::vector<std::unique_ptr<SlotMigration>> migrations_;
  Leftovers leftovers_{context_.host};
  int64_t records_due_ms_ = 0;
  std::pair<uint64_t, std::string> led_;  // the role and the group in which this node has last led
};

}  // namespace cobnut::cluster
