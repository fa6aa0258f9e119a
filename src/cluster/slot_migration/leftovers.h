// Cleans up after migrations that have a record but no longer run on this master. It claims the
// slots that were taken, drops the keys that were left behind, and then erases the record. Only the
// slot migrator's thread uses it.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/slot_migration/slot_migration.h"

namespace cobnut::cluster {

class Leftovers {
 public:
  explicit Leftovers(MigrationHost& host) : host_(host) {}

  // `records` are the records of all such migrations, except those of kind kGiven. Returns true if
  // work is left, so that it should be called again soon.
  bool clean_up(const std::vector<MigrationRecord>& records);

 private:
  void finish(const MigrationRecord& taken) const;
  bool drop(const MigrationRecord& record) const;

  MigrationHost& host_;
  // For each record of kind kTaken: the position of the stream when it was first seen here.
  std::map<std::string, uint64_t> seen_at_;
};

}  // namespace cobnut::cluster
