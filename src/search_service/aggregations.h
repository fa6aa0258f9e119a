// Runs FT.AGGREGATE through the command's Coordinator, and turns results into cursors and pages.
// An aggregation only looks at its input. A key counts as used when a client gets its row (X7).
// Owner: the task. Any error fails the task.
#pragma once

#include "search_service/coordinator.h"
#include "search_service/cursors.h"

namespace cobnut::search_service {

// For a cursor whose rows are too large, it finds only their names.
Cursors::Contents aggregate(SearchTask& task, Coordinator& coordinator, const IndexPointer& index,
                            const search::AggregateRequest& request);

// Makes a page ready for its reply. It reads the rows again if their cursor has kept only names.
void complete_page(SearchTask& task, Coordinator& coordinator, const IndexPointer& index,
                   Cursors::Page& page);

// Counts the keys of these rows as used.
void note_rows(SearchTask& task, Coordinator& coordinator, const search::ResultTable& table,
               size_t first = 0, size_t count = SIZE_MAX);

}  // namespace cobnut::search_service
