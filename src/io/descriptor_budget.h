// Connections of all kinds together leave some file descriptors to files, so that the log can
// always open one. The kernel gives out the lowest free number. So it is enough that no socket
// keeps one of the highest numbers, and nobody has to count. Any thread.
#pragma once

#include <cstddef>

namespace cobnut {

// For the log and its rewrite, dump.rdb, nodes.conf, the configuration, and files of replication.
constexpr size_t kDescriptorsForFiles = 32;

size_t descriptor_limit();      // the process's soft limit now
size_t descriptors_per_loop();  // that libuv opens

// Each socket that was just accepted or made is asked this. False: the caller closes it at once.
bool fits_descriptor_budget(int socket);

}  // namespace cobnut
