// What the files of FT commands share.
#pragma once

#include "command/command.h"
#include "indexing/task.h"

namespace cobnut {

// Clients compare these texts, so they are those of RediSearch 2, without a code.
namespace err {
constexpr char kNoIndexToDrop[] = "Unknown Index name";
constexpr char kNoIndex[] = "Unknown index name";
constexpr char kIndexExists[] = "Index already exists";
}  // namespace err

// The function of a row, from the body of its task.
template <indexing::Task::Body kBody>
void as_task(Context& cx, Args args) {
  indexing::Task::run(cx, args, kBody);
}

// Fills in what the rows of all FT commands have in common.
constexpr CommandSpec search_row(CommandSpec row) {
  if (row.acl.empty()) row.acl = "@search";
  row.group = "search";
  row.since = "8.0.0";
  if (row.complexity.empty()) row.complexity = "O(N) where N is the number of indexes";
  return row;
}

constexpr uint64_t kReadsIndex = kReadonly | kSolo | kSearches;
constexpr uint64_t kChangesIndex = kWrite | kSolo | kSearches | kNotInRedis;

}  // namespace cobnut
