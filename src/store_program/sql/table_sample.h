// Estimates the size of a mirror's table by loading a sample of its rows. The database's own
// figures would not do: statistics may be missing, and a value on disk is binary or compressed.
#pragma once

#include "store_program/sql/database.h"

namespace cobnut::store_program {

// Prints the line of base/table_size.h, or a warning. REQUIRES: PostgreSQL or SQLite.
void report_table_size(const Settings& settings, const SqlTable& table, Database& database);

}  // namespace cobnut::store_program
