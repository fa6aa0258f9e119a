// The queries that lead from a changed row of a joined table to the keys that it affects (P9).
#pragma once

#include <map>
#include <span>
#include <string>
#include <vector>

#include "store_program/follow/pgoutput.h"
#include "store_program/follow/table_list.h"
#include "store_program/sql/postgres_connection.h"

namespace cobnut::store_program {

constexpr size_t kLookedUpKeysMax = 100'000;  // more than these become a report of all keys

struct LookupPlan {
  // It takes an array for each column before the path's arrow, and gives the columns of `key`.
  struct Query {
    std::string sql;
    PublishedKey key;
  };
  std::map<PathId, std::vector<Query>> queries;
  size_t arrows_max = 0;  // in one chain of paths
};

inline PathId path_id_of(size_t index_in_list) { return index_in_list + 1; }

// `keys` has the columns of each of the list's tables. A chain takes each path at most once.
Result<LookupPlan> plan_lookups(const TableList& list, std::span<const PublishedKey> keys);

// Appends the grants that the lookups lack. With `warns`, it also tells the operator what makes
// them slow or fail.
MaybeFailure check_lookup_tables(PostgresConnection& connection, int64_t deadline_ms,
                                 const TableList& list, bool warns,
                                 std::vector<std::string>& missing_sql);

}  // namespace cobnut::store_program
