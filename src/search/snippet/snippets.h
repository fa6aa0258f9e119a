// HIGHLIGHT and SUMMARIZE. They rewrite the rows that a search has found, and need no index. So in
// a cluster only the node that the client asks has to know them.
// Owner: the query's thread.
#pragma once

#include "search/budget.h"
#include "search/run/search.h"
#include "search/run/selection.h"
#include "search/schema/definition.h"

namespace cobnut::search {

// The rows of FT.SEARCH, with the snippets that the request asks for. Any error fails the budget.
ResultRows find_with_snippets(const SearchRequest& request, const Definition& definition,
                              Finder& finder, Budget& budget);

}  // namespace cobnut::search
