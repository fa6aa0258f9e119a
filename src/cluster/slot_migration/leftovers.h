// Looks after the records of moves that no longer run on this master. It claims the slots that were
// taken, drops the keys that were left behind, and then the record. Owner: the mover's thread.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/slot_migration/slot_migration.h"

namespace cobnut::cluster {

class Leftovers {
 public:
  explicit Leftovers(MoveHost& host) : host_(host) {}

  // `records`: all such records, none of them kGiven. True: more is due soon.
  bool tend(const std::vector<MoveRecord>& records);

 private:
  void finish(const MoveRecord& taken) const;
  bool drop(const MoveRecord& record) const;

  MoveHost& host_;
  // For each record of kind kTaken: the position of the stream when it was first seen here.
  std::map<std::string, uint64_t> seen_at_;
};

}  // namespace cobnut::cluster
