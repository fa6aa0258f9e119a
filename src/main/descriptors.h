// File descriptors for maxclients connections, and what the server itself needs beside them.
//
// Other connections need some too: those of the cluster bus, of HTTP, replication and migrations.
// If the limit is too low for all, they get up to a quarter of it, and maxclients the rest. These
// shares only size maxclients. What protects the files is in io/descriptor_budget.h.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/result.h"
#include "config/options.h"

namespace cobnut {

// Raises the soft limit of the process as far as needed and allowed. Returns how many clients fit,
// at most maxclients. 0: the server's own descriptors leave no room for a client.
int64_t room_for_clients(const Options& options, size_t threads);

// The error of a start for which room_for_clients() has returned 0.
Error too_few_descriptors(size_t threads);

}  // namespace cobnut
