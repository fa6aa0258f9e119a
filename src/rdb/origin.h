// What a dump.rdb says of replication: its keys are those of one history at one offset, and the
// stream of changes has this database selected there. Redis and Valkey use the same three fields.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"

namespace cobnut::rdb {

struct Origin {
  std::string id;       // 40 hex digits; empty: not known
  int64_t offset = -1;  // -1: not known, as for the next one
  int db = -1;

  static bool is_id(Bytes text);
  bool is_whole() const { return !id.empty() && offset >= 0 && db >= 0; }
  // Takes an auxiliary field. It passes over other names, and over values that can't be right.
  void read(Bytes name, Bytes value);
  std::vector<std::pair<std::string, std::string>> aux_fields() const;  // names and values
};

}  // namespace cobnut::rdb
