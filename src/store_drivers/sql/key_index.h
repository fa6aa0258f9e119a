// Whether an index serves the loads of a map.
#pragma once

#include "store_drivers/sql/database.h"

namespace cobnut::store_drivers {

// It is silent about a view, and if its query fails. REQUIRES: the setting `table`.
void warn_of_unindexed_key(const Settings& settings, const KeyColumns& key, Database& database);

}  // namespace cobnut::store_drivers
