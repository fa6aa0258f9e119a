// Keeps the process small, ten times a second: it gives back what the heap has free, and keeps a
// full cache within its limit as a process.
//
// maxmemory limits the data. Gaps between values, in the pools and in the heap, come on top. They
// may take 5 % of maxmemory, and always 32 MiB. Where they take more, the data get less, until they
// have left a twelfth of maxmemory: eviction goes that far, and no write is refused for it.
//
// Owner: the main thread, which holds no shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>

#include "server_state/server.h"

namespace cobnut {

class MemoryTrimmer {
 public:
  explicit MemoryTrimmer(Server& server) : server_(server) {}

  void tick();  // every 100 ms

 private:
  static constexpr uint64_t kTicksPerSecond = 10;
  static constexpr uint64_t kTicksOfFreeing = 20;    // what was deleted is freed in slices
  static constexpr size_t kHeapDirtyMax = 32 << 20;  // bytes that may be free in the heap

  // Nothing has changed for a while, so one look in a second will do.
  bool is_quiet(size_t used, size_t query_bytes);
  // maxmemory if the data are close to it, else 0.
  size_t limit_if_near();
  bool data_has_shrunk(size_t used);
  size_t wasted() const;
  void withhold(size_t limit, size_t query_bytes);

  Server& server_;
  uint64_t ticks_ = 0;
  uint64_t look_until_ = 0;
  uint64_t quiet_from_ = 0;
  std::pair<size_t, uint64_t> seen_;  // the used bytes and the changes, at the last tick
  size_t used_most_ = 0;              // since the data have shrunk
};

}  // namespace cobnut
