// Asks a database which cascades and triggers a write to the map's table causes. It reads no body
// of a trigger or a view, and no SQL of the user's own: these may reach any table.
#pragma once

#include "base/store_protocol.h"
#include "store_drivers/sql/database.h"

namespace cobnut::store_drivers {

// What it cannot find out keeps its default in `catalog`, also after a failure.
MaybeFailure query_catalog(const Settings& settings, const SqlTable& table, Database& database,
                           TableCatalog& catalog);

}  // namespace cobnut::store_drivers
