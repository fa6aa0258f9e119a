// Keeps the resident memory (RSS) of a process with a maxmemory from growing while it holds unused
// memory.
//
// Freed values of one size leave gaps that values of another size cannot use. Background work
// returns these gaps to the system slowly (defrag_pace.h, main/memory_trimmer.h), and clients can
// write faster than that. So each loop checks the RSS between its turns. If the RSS has grown and
// is close to the bound in docs/caching/memory.md, the loop owes time for releasing gaps, in
// proportion to the growth. It pays that debt in slices between its turns. If the bound is about to
// be reached, it pays before it reads more requests, so writers slow down to the rate at which
// memory is released.
//
// Owner: the loop's thread. Cost: nothing without a maxmemory. Otherwise one system call each
// millisecond at most, and fewer while the process is far below the limit.
#pragma once

#include <cstddef>
#include <cstdint>

#include "server_state/server.h"

namespace cobnut {

// Returns the bytes of RSS to allow for the loop threads after the first. Each may add 512 KiB to
// the process (docs/operating/sizing.md), and needs about half of that itself.
inline size_t overhead_of_threads(const Server& server) {
  return server.loops.empty() ? 0 : (server.loops.size() - 1) * (256 << 10);
}

class RssGuard {
 public:
  RssGuard(Server& server, Mailbox& loop) : server_(server), loop_(loop) {}

  // Checks the RSS if a check is due, and releases memory if it has grown. `now_ms` is monotonic.
  // REQUIRES: the thread holds no shard.
  void after_turn(int64_t now_ms) {
    if (server_.options.current().maxmemory != 0 && now_ms >= next_look_ms_) look(now_ms);
    if (has_debt()) pay_slice();
  }
  bool has_debt() const { return debt_us_ > 0; }  // While it is true, the loop does not sleep.

 private:
  void look(int64_t now_ms);
  void pay_slice();
  void shrink_to(size_t resident, int64_t budget_us);
  void empty_spans();
  void give_back();

  Server& server_;
  Mailbox& loop_;
  int64_t debt_us_ = 0;
  size_t shards_left_ = 0;  // The debt ends when so many more shards have nothing left to release.
  int64_t next_look_ms_ = 0;
  size_t resident_before_ = SIZE_MAX;  // lowest RSS in bytes since the last look() began
  size_t next_shard_ = 0;              // index of the shard at which empty_spans() continues
};

}  // namespace cobnut
