// Finds the tables that a load reads more often than follow-tables names them. A row of such a
// table may be part of other keys than those that its change drops.
#pragma once

#include "store_drivers/follow/pgoutput.h"
#include "store_drivers/sql/postgres_connection.h"

namespace cobnut::store_drivers {

// It only warns, because each of the reads may be by the same key.
MaybeFailure warn_of_self_joins(PostgresConnection& connection, int64_t deadline_ms,
                                const Settings& settings, const FollowedRelations& relations);

}  // namespace cobnut::store_drivers
