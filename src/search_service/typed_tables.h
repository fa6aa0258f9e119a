// The types of columns, as the records of the maps have them (X10). Any thread.
#pragma once

#include <span>
#include <vector>

#include "search/schema/definition.h"
#include "search_service/search_task.h"

namespace cobnut::search_service {

// The tables of the stores that are in force. The longest prefix comes first.
std::vector<search::TypedTable> typed_tables(const Server& server);

// Waits briefly for those stores whose types nobody has asked for yet. That concerns the first
// index over a map that is no mirror. A mirror has its types before its first row.
void await_types(SearchTask& task, const search::Definition& definition,
                 std::span<const StorePointer> stores);

}  // namespace cobnut::search_service
