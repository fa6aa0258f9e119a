// What --check reports about a mirror. It estimates the table's size and the time of a pass by
// loading some rows. The database's own figures would not do: statistics may be missing, and a
// value on disk is binary or compressed.
#pragma once

#include "store_program/sql/database.h"

namespace cobnut::store_program {

// Prints the lines of base/table_size.h, and warnings.
void report_mirror(const Settings& settings, const SqlTable& table, Database& database);

}  // namespace cobnut::store_program
