// Keeps the resident memory small. Ten times a second it returns free pages of the heap to the
// system, and keeps the process of a full cache close to maxmemory.
//
// maxmemory limits the data. Fragmentation in the pools and in the heap comes on top. It may take
// 5 % of maxmemory, and always 32 MiB. If it takes more, eviction shrinks the data by up to a
// twelfth of maxmemory. No write is refused for that. The trimmer also gives back what long writes
// have withheld (executor/eviction/eviction.cc).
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
  // Deleted values are freed in slices, for about so long.
  static constexpr uint64_t kTicksOfFreeing = 20;
  static constexpr size_t kHeapDirtyMax = 32 << 20;  // bytes that may be free in the heap

  // True: nothing has changed for a while, so one check a second is enough.
  bool is_quiet(size_t used, size_t query_bytes);
  // Returns maxmemory if the data are close to it, and otherwise 0.
  size_t limit_if_near();
  bool data_has_shrunk(size_t used);
  size_t wasted() const;
  void withhold(size_t limit, size_t query_bytes);

  Server& server_;
  uint64_t ticks_ = 0;
  uint64_t look_until_ = 0;
  uint64_t quiet_from_ = 0;
  std::pair<size_t, uint64_t> previous_sample_;  // the used bytes, and the number of changes
  size_t peak_used_ = 0;                         // It is reset when the data have shrunk.
};

}  // namespace cobnut
