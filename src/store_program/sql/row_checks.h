// What --check finds in the rows and the indexes of a table.
#pragma once

#include <span>

#include "store_program/sql/database.h"

namespace cobnut::store_program {

// `indexes` are the rows of Database::list_unique_indexes().
bool is_unique_by(const KeyColumns& key, std::span<const Cells> indexes);

// With these mistakes a store runs, but gives wrong answers. A query that fails proves nothing.
// For a mirror, it also reports the size of the table.
MaybeFailure check_rows(const Settings& settings, const SqlTable& table, Database& database);

}  // namespace cobnut::store_program
