// Cleans up after the records of migrations that no longer run on this master. It claims the slots
// that were taken, drops the keys that were left behind, and then the record. Owner: the slot
// migrator's thread.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/slot_migration/slot_migration.h"

namespace cobnut::cluster {

class Leftovers {
 public:
  explicit Leftovers(MigrationHost& host) : host_(host) {}

  // `records`: all such records, none of them kGiven. True: more is due soon.
  bool clean_up(const std::vector<MigrationRecord>& records);

 private:
  void finish(const MigrationRecord& taken) const;
  bool drop(const MigrationRecord& record) const;

  MigrationHost& host_;
  // For each record of kind kTaken: the position of the stream when it was first seen here.
  std::map<std::string, uint64_t> seen_at_;
};

}  // namespace cobnut::cluster
