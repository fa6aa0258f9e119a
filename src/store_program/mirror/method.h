// Finds out whether a stream of changes can keep a mirror right, for the request METHOD.
// README.md has the rules.
#pragma once

#include "store_program/sql/catalog_columns.h"

namespace cobnut::store_program {

// It reads the catalog anew. REQUIRES: the setting `table`. Except for MySQL, the database is open.
MaybeFailure query_method(const Settings& settings, const SqlTable& table, Database& database,
                          MirrorMethod& method);

// The results of these two count only if the reader has no failure afterwards.
MirrorMethod method_of_postgres(const Settings& settings, const SqlTable& table,
                                CatalogReader& reader);
MirrorMethod method_of_sqlite(const Settings& settings, CatalogReader& reader);

}  // namespace cobnut::store_program
