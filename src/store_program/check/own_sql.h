// Skims the SQL that a user has written. It is no parser, so it serves only for advice. Pure.
#pragma once

#include <map>
#include <set>
#include <string>

#include "base/bytes.h"

namespace cobnut::store_program {

using RightsByTable = std::map<std::string, std::set<std::string>>;  // names are as SQL has them

// Adds the rights that a statement of PostgreSQL needs. Some of the names may be no tables.
void add_rights_of_statement(Bytes sql, RightsByTable& rights);

// The first function in a statement of MySQL whose result depends on the time zone; empty: none.
std::string zoned_function_in(Bytes sql);

}  // namespace cobnut::store_program
