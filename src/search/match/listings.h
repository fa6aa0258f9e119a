// What a snapshot lists without a query. Dead and expired documents are left out.
// Owner: the query's thread. The memory of a result is taken from the budget.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "search/index/index.h"

namespace cobnut::search {

// Each tag of the field once, in ascending order. With `slots`, only keys of these count.
std::vector<std::string> tag_values(const IndexSnapshot& snapshot, FieldNumber field,
                                    int64_t now_ms, const Slots* slots, Budget& budget);

// The keys whose Document was kFailed, the oldest first.
std::vector<KeyId> failed_documents(const IndexSnapshot& snapshot, int64_t now_ms, Budget& budget);

}  // namespace cobnut::search
