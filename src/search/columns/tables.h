// What the tables behind maps mean for an index. Any thread, no state.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "search/schema/definition.h"

namespace cobnut::search {

// The value for Definition::tables. It has only what changes the documents of this index, so most
// changes of a table leave it equal. REQUIRES: the longest prefix of `all` comes first.
std::vector<TypedTable> tables_for(const Definition& definition, std::span<const TypedTable> all);

// A sentence with a cure for each field that no row of `table` can fill. `all` includes `table`.
std::vector<std::string> unfillable_fields(const Definition& definition, const TypedTable& table,
                                           std::span<const TypedTable> all);

}  // namespace cobnut::search
