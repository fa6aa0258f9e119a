// Makes node ids for tests. Each id repeats one digit 40 times.
#pragma once

#include <string>

#include "cluster/backups/roster.h"

namespace cobnut::cluster {

inline NodeId id_of(char digit) { return NodeId(std::string(kNodeIdBytes, digit)); }

inline NodeIds ids_of(Bytes digits) {
  NodeIds ids;
  for (const char digit : digits) ids.push_back(id_of(digit));
  return ids;
}

}  // namespace cobnut::cluster
