// Lists the databases of a master, and the names of their keys. No command here counts as a use of
// a key.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cli/check/keys/census.h"
#include "cli/check/keys/key_node.h"

namespace cobnut::cli::check {

// Returns the databases that have keys, or nothing if the server refuses to tell.
Result<std::optional<std::vector<DatabaseSize>>> list_databases(KeyNode& master);

using TakeNames = std::function<Status(std::span<const std::string> names)>;

// Passes the first `count` names of a SCAN to `take`. Returns false if the server refuses.
Result<bool> scan_names(KeyNode& master, int db, int64_t count, const TakeNames& take);
// Does the same with RANDOMKEY, so a name may come twice.
Result<bool> draw_names(KeyNode& master, int db, int64_t count, const TakeNames& take);

}  // namespace cobnut::cli::check
