// The tree of a query as text, for FT.EXPLAIN and FT.PROFILE. Any thread, no state.
//
// A term or a name stands bare only if it has nothing but letters, digits and underscores. Any
// other is quoted and escaped. So a user's text never looks like the plan's syntax, and never
// breaks a line.
#pragma once

#include <string>
#include <vector>

#include "base/bytes.h"
#include "search/budget.h"
#include "search/query/query.h"

namespace cobnut::search {

// The lines of the whole plan. It takes their memory from the budget.
std::vector<std::string> plan_lines(const Query& query, const Definition& definition,
                                    Budget& budget);

Bytes type_name(const QueryNode& node);
// What a node looks for, without its attributes. Empty: it has children, or its type says all.
std::string condition_text(const QueryNode& node, const Definition& definition);
std::string knn_text(const VectorQuery& knn, const Definition& definition);

}  // namespace cobnut::search
