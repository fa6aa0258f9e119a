// The transactions for which a subscriber must wait (P2), and their names for the operator.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "store_program/sql/postgres_connection.h"

namespace cobnut::store_program {

// Adds the xids of the transactions that may have written to these tables, and are not visible yet.
// With `takes_all`, it adds those of all writers in this database.
MaybeFailure find_writers(PostgresConnection& connection, int64_t deadline_ms,
                          const std::set<uint32_t>& oids, bool takes_all, std::set<uint32_t>& xids);

// Describes the oldest of these transactions, or of all on the server if `xids` is empty. It never
// has the text of a query. It is empty if none is found in time.
std::string describe_oldest_writer(PostgresConnection& connection, int64_t deadline_ms,
                                   const std::set<uint32_t>& xids);

// The same among those that lock readers out of these tables or their partitions, or wait to do so.
std::string describe_oldest_locker(PostgresConnection& connection, int64_t deadline_ms,
                                   const std::set<uint32_t>& oids);

}  // namespace cobnut::store_program
