// What the SQL driver asks a database for a mirror. README.md has the rules.
#pragma once

#include "store_program/sql/catalog.h"

namespace cobnut::store_program {

// Asks a database who it is and what time it has, for the request CLOCK.
// It waits for no lock of the map's table. REQUIRES: the database is open.
MaybeFailure query_clock(const Settings& settings, Database& database, DatabaseClock& clock);

// Finds out whether a stream of changes can keep a mirror right, for the request METHOD.
// It reads the catalog anew. REQUIRES: the setting `table`. Except for MySQL, the database is open.
MaybeFailure query_method(const Settings& settings, const SqlTable& table, Database& database,
                          MirrorMethod& method);

// The results of these two count only if the reader has no failure afterwards.
MirrorMethod method_of_postgres(const Settings& settings, const SqlTable& table,
                                CatalogReader& reader);
MirrorMethod method_of_sqlite(const Settings& settings, CatalogReader& reader);

// For --check: prints the lines of base/table_size.h, and warnings.
void report_mirror(const Settings& settings, const SqlTable& table, Database& database);

}  // namespace cobnut::store_program
