// The key of a map whose `columns` name none. Any thread.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "store_program/settings.h"

namespace cobnut::store_program {

// `primary` has the columns of the table's primary key, as a session sees them now. The first such
// answer holds for the life of the process, and another one is an error. Otherwise a load, a
// waiting write and the stream of changes could take one key for different rows.
Result<std::vector<std::string>> settle_key(const Settings& settings,
                                            const std::vector<std::string>& primary);

}  // namespace cobnut::store_program
