// Which bytes a replica has: those of a history with this id, up to its offset. Ids have 40 hex
// digits. When a server gets a new role, a new history begins where the old one ended. It keeps the
// old id as the second one, so that the replicas of before can go on.
#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"

namespace cobnut::replication {

struct ReplicationIds {
  std::string id;
  std::string second_id;    // empty: none
  uint64_t second_end = 0;  // the offset up to which the second one is the same

  // Whether somebody with the bytes of `other` up to this offset has the beginning of this one.
  bool begins_with(Bytes other, uint64_t offset) const {
    if (other == id) return true;
    return !second_id.empty() && other == second_id && offset <= second_end;
  }
};

}  // namespace cobnut::replication
