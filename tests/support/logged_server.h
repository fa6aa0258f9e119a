// What tests of the AOF have in common: a server that keeps it, keys of all types, the end of
// a cycle.
#pragma once

#include <cstdint>
#include <string>

#include "tests/support/folder.h"
#include "tests/support/server_process.h"

namespace cobnut::test {

Flags with_log(const Directory& directory, const std::string& policy, const Flags& more = {});
void fill(Connection& client);  // with all types, a script and a library
// Waits until more cycles than these have ended.
bool rewritten(Connection& client, int64_t rewrites);

}  // namespace cobnut::test
