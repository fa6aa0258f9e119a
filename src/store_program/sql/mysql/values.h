// Converts MySQL's types to columns, and its binary values from and to text. Nothing here uses the
// network.
#pragma once

#include <mysql.h>

#include <cstdint>
#include <string>
#include <vector>

#include "store_program/sql/column.h"

namespace cobnut::store_program {

Column column_of_field(const MYSQL_FIELD& field);

// The result points to `text` or to `number`. nullptr is NULL.
MYSQL_BIND bind_parameter(const std::string* text, Column::Type type, uint64_t& number);

// Appends the rows that the statement has stored. False: the statement has an error.
bool fetch_stored_rows(MYSQL_STMT* statement, std::vector<Cells>& rows);

}  // namespace cobnut::store_program
