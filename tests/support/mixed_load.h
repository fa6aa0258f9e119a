// Clients that use the same few keys in all ways at once: reads, writes, MGET, MSET, EXEC, and
// proven and unproven scripts, also inside EXEC. Some keys expire or are evicted, and
// blocked clients pass tokens along a chain of lists.
#pragma once

#include "tests/support/server_process.h"

namespace cobnut::test {

struct MixedLoad {
  int transactions = 0;        // number per client; a single command counts as one
  int depth = 1;               // pipeline depth of each client
  bool only_commands = false;  // no EXEC and no scripts
  bool evicts = false;  // one more client floods the server, which must have a volatile policy
  bool kills = false;   // one more client sends SCRIPT KILL
};

// Runs the load, and fails the test case unless its history is linearizable over all keys together.
// If a client gets no reply for a minute, it kills the server and ends the test case.
// REQUIRES: the server is empty. ENSURES: no key is about to expire.
void check_mixed_load(ServerProcess& server, const MixedLoad& load);

}  // namespace cobnut::test
