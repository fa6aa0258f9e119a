// Asks a database which cascades and triggers a write to the map's table causes. It reads no body
// of a trigger or a view, and no SQL of the user's own: these may reach any table.
#pragma once

#include "store_program/sql/database.h"
#include "store_protocol/store_protocol.h"

namespace cobnut::store_program {

// What it cannot find out keeps its default in `catalog`, also after a failure.
MaybeFailure query_catalog(const Settings& settings, const SqlTable& table, Database& database,
                           TableCatalog& catalog);

}  // namespace cobnut::store_program
