// The parts of FT.SEARCH and FT.AGGREGATE that FT.EXPLAIN and FT.PROFILE build on. The arguments
// are those of the plain command. Owner: the task. Any error fails the task.
#pragma once

#include <optional>

#include "search/run/search.h"
#include "search_service/search_task.h"

namespace cobnut {

void search_index(search_service::SearchTask& task, Args args, Reply& reply);
void aggregate_index(search_service::SearchTask& task, Args args, Reply& reply);

struct ParsedSearch {
  search_service::IndexPointer index;
  search::SearchRequest request;
};
// Finds the index, checks the permissions and chooses the dialect, as FT.SEARCH does.
std::optional<ParsedSearch> read_search(search_service::SearchTask& task, Args args);

}  // namespace cobnut
