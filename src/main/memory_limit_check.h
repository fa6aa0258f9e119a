// Logs that the process nears the memory of the machine or the container. The kernel's kill leaves
// no line in the server log, so this one explains it. Owner: the main thread.
#pragma once

#include <cstdint>

#include "server_state/server.h"

namespace cobnut {

class MemoryLimitCheck {
 public:
  explicit MemoryLimitCheck(const Server& server) : server_(server) {}
  void tick();

 private:
  const Server& server_;
  int64_t due_ms_ = 0;  // monotonic
};

}  // namespace cobnut
