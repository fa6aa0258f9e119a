// What the files of BF commands share.
#pragma once

#include "command_api/command.h"

namespace cobnut {

namespace err {
constexpr Bytes kBloomAbsent = "ERR not found";
constexpr Bytes kBloomOfValkey =
    "ERR a filter of the kind valkey has no chunks: use DUMP and RESTORE";
}  // namespace err

// Fills in what the rows of all BF commands have in common.
constexpr CommandSpec bloom_row(CommandSpec row) {
  row.keys = {1, 1, 1};
  row.route = Route::kKeys;
  row.acl = "@bloom";
  row.group = "bf";
  row.since = "8.0.0";
  if (row.complexity.empty())
    row.complexity = "O(K) for each item, where K is the number of hashes of all layers";
  return row;
}

}  // namespace cobnut
