// What the types in a result of PostgreSQL mean for a column. Pure.
#pragma once

#include "store_drivers/sql/postgres_connection.h"

namespace cobnut::store_drivers {

Column column_of_result(const PGresult* result, int index);

}  // namespace cobnut::store_drivers
