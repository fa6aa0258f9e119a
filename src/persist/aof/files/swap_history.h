// Remembers what SWAPDB has done in each file of the stream. A start repeats each SWAPDB from the
// file `from` on, so a mark must name the database that its key had before that file.
//
// It has one entry for each database that a file has swapped. It has no lock of its own.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "command_api/changes/record.h"

namespace cobnut::aof {

struct SwapContent {
  int db, other_db;
};
std::optional<SwapContent> swap_in(const Record& record);  // Nothing: it is no SWAPDB.

class SwapHistory {
 public:
  // REQUIRES: `serial` is not below that of the call before.
  void note(uint32_t serial, int a, int b);
  void forget_before(uint32_t serial);
  // Returns for each of today's databases the one that its keys had before the file `serial`.
  std::vector<uint16_t> databases_before(uint32_t serial, int databases) const;

 private:
  // By serial, and by database after that file: the database before it.
  std::map<uint32_t, std::map<int, int>> files_;
};

}  // namespace cobnut::aof
