// Asks a database who it is and what time it has, for the request CLOCK.
#pragma once

#include "store_program/sql/database.h"

namespace cobnut::store_program {

// It waits for no lock of the map's table. REQUIRES: the database is open.
MaybeFailure query_clock(const Settings& settings, Database& database, DatabaseClock& clock);

}  // namespace cobnut::store_program
