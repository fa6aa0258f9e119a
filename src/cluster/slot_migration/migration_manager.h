// MigrationManager runs all slot migrations from and to one node. It begins them, steps them, and
// finds those that an earlier master has left unfinished. It has no thread, socket or clock of its
// own: slot_migrator.h provides these.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "cluster/bus_step.h"
#include "cluster/slot_migration/slot_migration.h"

namespace cobnut::cluster {

class MigrationManager {
 public:
  MigrationManager(MigrationHost& host, MigrationSettings settings)
      : context_{host, std::move(settings)} {}

  // -- any thread
  MigrationStatus& status() { return context_.status; }
  const MigrationStatus& status() const { return context_.status; }
  // Checks the requests, and adds either all of them to the status or none. `names` has one name
  // for each request. Pass the result to begin_exports().
  Result<std::vector<MigrationRecord>> admit_exports(const std::vector<ExportRequest>& requests,
                                                     const std::vector<std::string>& names);
  Status check(const ImportRequest& request) const;
  // Corrects the slot changes that the bus tells the shards, by the records of migrations. Slots
  // that were given away are not served, and keys that were taken over are not dropped.
  // REQUIRES: all shards are held.
  void amend(std::vector<action::SetSlot>& changes) const;
  // Returns the slots whose keys are here only because of a migration. Commands such as SCAN hide
  // them.
  std::optional<SlotSet> hidden_slots() const;

  // -- at the start. REQUIRES: all shards are held
  // On a master, erases the records that cannot be trusted. It also removes from `start` the slots
  // whose keys are here because of a migration, so that the bus does not open them for importing.
  void prepare(input::Start& start);

  // -- the slot migrator's thread
  void set_settings(MigrationSettings settings) { context_.settings = std::move(settings); }
  void begin_exports(const std::vector<MigrationRecord>& records);
  void begin_import(std::unique_ptr<MigrationLink> link, const ImportRequest& request);
  // Advances all migrations. Returns the time of the next step, unless bytes arrive before then.
  int64_t step(int64_t now_ms);
  void end_all() { migrations_.clear(); }

 private:
  MigrationStatus::Entry entry_of(const MigrationRecord& record, bool is_import) const;
  MigrationRecord record_of(const ImportRequest& request) const;
  void check_foreign_records();
  bool check_records();
  bool clean_up(const std::vector<MigrationRecord>& records);

  MigrationContext context_;

  // -- the slot migrator's thread
  std::vector<std::unique_ptr<SlotMigration>> migrations_;
  // For each record of kind kTaken: the position of the stream when clean_up() first saw it.
  std::map<std::string, uint64_t> seen_at_;
  int64_t records_due_ms_ = 0;
  // The role epoch and the id of the replica set with which this node last was a master.
  std::pair<uint64_t, std::string> led_;
};

}  // namespace cobnut::cluster
