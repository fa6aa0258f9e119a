// Connections of all kinds together leave some file descriptors to files, so that the log can
// always open one. The kernel gives out the lowest free number. So it is enough that no socket
// keeps one of the highest numbers, and nobody has to count. Any thread.
#pragma once

#include <cstddef>

namespace cobnut {

// They serve the AOF, its compaction, dump.rdb, nodes.conf, the configuration and replication.
constexpr size_t kDescriptorsForFiles = 32;

size_t descriptor_limit();      // the process's soft limit now
size_t descriptors_per_loop();  // libuv opens at most so many.

// Call it for each new socket. False: the caller closes the socket at once.
bool fits_descriptor_budget(int socket);

}  // namespace cobnut
