// Clients that send DBSIZE, RANDOMKEY and KEYS. Some of them also create, rename and remove keys:
// by commands over several keys, by transactions and by scripts.
#pragma once

#include "tests/support/server_process.h"

namespace cobnut::test {

// Empties the server, runs the load, and fails the test case unless its history is linearizable.
// Each writer sends `transactions`, in pipelines of `depth`.
void check_counting_load(const ServerProcess& server, int transactions, int depth);

}  // namespace cobnut::test
