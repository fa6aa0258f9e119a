// What holds while a thread holds shards, and the object that sees to it.
//
// Whoever holds shards owes something to everybody else: to the clients that wait for their keys,
// to the log, to the memory limit. A ShardGuard does it, in this order:
//
//   1. It locks the shards: all of them, or none if one is busy. The caller holds no mutex (I17).
//   2. Their time is set, the same for all of them (advance_clocks()).
//   3. Changes are recorded from here on (I19). So the caller may look keys up, which removes those
//      that have expired. It may remove others, but only commands store something.
//   4. At the end of its scope, clients whose keys have changed are served.
//   5. The readers of changes are told: first the log, then clients.
//   6. The memory that the shards use is published.
//   7. The shards are unlocked. The commands that came for them meanwhile run, which may need any
//      mutex (I17).
//
// Commands keep the same order without this object:
//
//   - A batch (batch_locks.h) locks the shards one by one as it finds their keys, and serves
//     clients after each command.
//   - A command that found its shard busy (executor/deferred/deferred_command.cc) gets shards that
//     the lock has entered and will leave. It posts its reply between the two halves of 5.
//   - A command that evicts from other shards (executor/eviction/eviction.cc) leaves 4 to a loop.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <span>
#include <thread>
#include <type_traits>

#include "command_api/changes/effects.h"
#include "executor/locks/shard_locking.h"
#include "server_state/server.h"

namespace cobnut {

class ShardGuard {
 public:
  // `loop`: that of this thread, if it runs no command now. nullptr: this thread is no loop, or a
  // command runs on it. Then a loop soon does 4 and runs the commands of 7. REQUIRES: the thread
  // holds none of these shards; `shards` outlives the object.
  ShardGuard(Server& server, std::span<Shard* const> shards, Mailbox* loop);
  // Waits for one shard. REQUIRES: the thread is no loop, and holds no shard.
  ShardGuard(Server& server, size_t index);
  ~ShardGuard();
  ShardGuard(const ShardGuard&) = delete;
  ShardGuard& operator=(const ShardGuard&) = delete;

  bool locked() const { return locked_; }  // false: one is busy, and the object does nothing
  Effects* effects() { return effects_.if_begun(); }  // nullptr: nobody listens

 private:
  Server& server_;
  const std::span<Shard* const> shards_;
  Mailbox* const loop_;
  const bool locked_;
  Effects effects_;
};

// Runs f() or f(Effects*) when it has got the shard. REQUIRES: the thread is no loop, and holds
// no shard.
template <typename F>
void with_shard(Server& server, size_t index, F f) {
  ShardGuard guard(server, index);
  if constexpr (std::is_invocable_v<F>) {
    return f();
  } else {
    return f(guard.effects());
  }
}

// Runs `f`, which changes no key, on a loop that holds all shards. The result is ready when they
// are left. Any thread. REQUIRES: the loops run.
std::future<void> run_with_all_shards(Server& server, std::function<void()> f);
// The same for some shards, in ascending order. REQUIRES: `shards` lasts until the result is ready.
std::future<void> run_with_shards(Server& server, std::span<Shard* const> shards,
                                  std::function<void()> f);

}  // namespace cobnut
