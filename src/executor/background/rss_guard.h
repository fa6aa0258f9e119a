// Keeps a process with a maxmemory from growing while it has memory that nobody uses.
//
// Values of one size leave gaps that values of another size cannot use. Background work gives these
// back at a leisurely pace (defrag_pace.h, main/memory_trimmer.h), and clients can write
// faster than that. So each loop looks at the resident memory between its turns. If that has grown,
// and is close to what docs/caching/memory.md promises, the loop gives gaps back before it reads
// on. The work is proportional to the growth, so writers are slowed down to the pace at which
// memory comes back.
//
// Owner: the loop's thread. Cost: nothing without a maxmemory. Otherwise one system call each
// millisecond at most, and fewer while the process is far below the limit.
#pragma once

#include <cstddef>
#include <cstdint>

#include "server_state/server.h"

namespace cobnut {

// Each further thread may add 512 KiB to the process (docs/operating/sizing.md). It needs about
// half itself.
inline size_t overhead_of_threads(const Server& server) {
  return server.loops.empty() ? 0 : (server.loops.size() - 1) * (256 << 10);
}

class RssGuard {
 public:
  RssGuard(Server& server, Mailbox& loop) : server_(server), loop_(loop) {}

  // `now_ms` is monotonic. REQUIRES: the thread holds no shard.
  void after_turn(int64_t now_ms) {
    if (server_.options.current().maxmemory != 0 && now_ms >= next_look_ms_) look(now_ms);
  }

 private:
  void look(int64_t now_ms);
  void empty_spans(size_t gaps_kept, size_t slices);
  void give_back(size_t kept);

  Server& server_;
  Mailbox& loop_;
  int64_t next_look_ms_ = 0;
  size_t resident_before_ = SIZE_MAX;  // bytes, at the end of the last look
  size_t next_shard_ = 0;              // where empty_spans() goes on
};

}  // namespace cobnut
