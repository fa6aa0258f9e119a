// What the types in a result of PostgreSQL mean for a column. Pure.
#pragma once

#include "store_program/sql/postgres_connection.h"

namespace cobnut::store_program {

Column column_of_result(const PGresult* result, int index);

}  // namespace cobnut::store_program
