// Looks after the records of moves that no longer run on this master: it drops the keys that they
// have left behind, and then the record. Owner: the mover's thread.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/moves/move_context.h"

namespace cobnut::cluster {

class Leftovers {
 public:
  explicit Leftovers(const MoveContext& context) : context_(context) {}

  // `records`: all such records, none of them kGiven. True: more is due soon.
  bool tend(const std::vector<MoveRecord>& records, int64_t now_ms);

 private:
  bool is_settled(const MoveRecord& taken, int64_t since_ms, int64_t now_ms) const;
  bool drop(const MoveRecord& record) const;

  const MoveContext& context_;
  std::map<std::string, int64_t> seen_ms_;  // when each record of kind kTaken was first seen here
};

}  // namespace cobnut::cluster
