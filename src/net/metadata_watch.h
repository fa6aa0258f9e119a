// Looks at how much of maxmemory the tables, pools and timers take, and warns in the log when that
// has been more than metadata-space-percentage for some seconds. Very small values cause that, and
// keys with deadlines. Owner: the first loop's thread.
#pragma once

#include <cstdint>

#include "server_state/server.h"

namespace cobnut {

class MetadataWatch {
 public:
  // `now_ms`: monotonic. Does nothing within a second. True: it has warned.
  bool look(const Server& server, int64_t now_ms);

 private:
  int64_t looked_ms_ = 0;
  int64_t within_ms_ = 0;  // when they last took no more than that
  int64_t warned_ms_ = 0;  // 0: never
};

}  // namespace cobnut
