// What a stream needs from PostgreSQL. Each check changes nothing, and appends the statements that
// would provide what is missing, as one line each. It fails for what no statement can fix
// without a risk for the application, now or after its next migration.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "store_program/follow/pgoutput.h"
#include "store_program/follow/table_list.h"
#include "store_program/sql/postgres_connection.h"

namespace cobnut::store_program {

// The server's settings, the role and the publication.
MaybeFailure check_server(PostgresConnection& connection, int64_t deadline_ms,
                          std::vector<std::string>& missing_sql);

// The tables, with their partitions and child tables.
MaybeFailure check_tables(PostgresConnection& connection, int64_t deadline_ms,
                          std::span<const TableAndKey> tables,
                          std::vector<std::string>& missing_sql);

// Tells the operator which later migrations would break the UPDATEs of these tables.
MaybeFailure warn_of_tables(PostgresConnection& connection, int64_t deadline_ms,
                            std::span<const TableAndKey> tables);

// Finds the tables that a load reads more often than follow-tables names them. A row of such a
// table may be part of other keys than those that its change drops.
// It only warns, because each of the reads may be by the same key.
MaybeFailure warn_of_self_joins(PostgresConnection& connection, int64_t deadline_ms,
                                const Settings& settings, const FollowedRelations& relations);

// Escapes the control characters in its quoted names.
std::string statement_as_line(Bytes statement);

}  // namespace cobnut::store_program
