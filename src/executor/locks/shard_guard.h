// How everything but a command locks shards, and the duties that come with the lock.
//
// The holder of a shard has duties to the clients that wait for its keys, to the AOF and to the
// memory limit. A ShardGuard does them in this order:
//
//   1. It sets the time of the shards, the same for all of them.
//   2. It records changes from here on (I19). So the holder may look keys up, which removes those
//      that have expired. It may remove others, but only a command stores something.
//   3. At its end, it serves the blocked clients whose keys have changed.
//   4. It tells the change listeners: first the AOF, then clients.
//   5. It publishes the memory that the shards use.
//
// Three calls lock shards, run a function under a guard, and unlock them. If a shard is busy:
//
//   try    try_with_shards() gives up.
//   wait   with_shard() blocks the thread.
//   post   post_with_shard() and post_with_shards() queue the function, and a loop runs it.
//
// The function is f(), f(Effects*) or f(ShardGuard&). The caller holds no mutex, because unlocking
// runs the commands that have queued meanwhile (I17).
//
// A thread that keeps all shards for long takes an AllShardsLock.
//
// Commands keep the same order without a guard. A batch (batch_locks.h) serves blocked clients
// after each command. A deferred command (command_locks.h) posts its reply in the middle of 4.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <future>
#include <span>
#include <type_traits>
#include <utility>

#include "command_api/changes/effects.h"
#include "server_state/server.h"

namespace cobnut {

// The defaults suit any thread, also inside a command. A loop that runs no command passes
// between_commands() of executor/key_serving.h.
struct GuardOptions {
  // The caller's loop, which runs the queues of the shards. nullptr: some loop gets a message.
  Mailbox* loop = nullptr;
  // Does duty 3, which runs commands. nullptr: the background work of a loop does it soon.
  void (*serve)(Server&, std::span<Shard* const>, Effects*) = nullptr;
  bool keeps_time = false;   // skips duty 1, inside work that has set the time
  bool keeps_slack = false;  // duty 5 may hold back a small change, as it does after a command
};

class ShardGuard {
 public:
  // REQUIRES: the shards are locked exclusively. The locks and `shards` last until finish().
  ShardGuard(Server& server, std::span<Shard* const> shards, const GuardOptions& options = {});
  ~ShardGuard();
  ShardGuard(const ShardGuard&) = delete;
  ShardGuard& operator=(const ShardGuard&) = delete;

  Effects* effects() { return effects_.if_begun(); }  // nullptr: nobody listens
  // Does duties 3 to 5 in place of the destructor. Returns what a reply must wait for if it shows
  // something of these shards.
  AwaitedPositions finish();

  template <typename F>
  void run(F& f) {
    if constexpr (std::is_invocable_v<F>) {
      f();
    } else if constexpr (std::is_invocable_v<F, Effects*>) {
      f(effects());
    } else {
      f(*this);
    }
  }

 private:
  Server& server_;
  const std::span<Shard* const> shards_;
  const GuardOptions options_;
  bool is_finished_ = false;
  Effects effects_;
};

// ---- the steps of the three calls
// The loaders of a start use them without a guard: what they store is no change.

// Sets these shards to the present time, and returns it as Unix time. REQUIRES: they are locked.
int64_t advance_clocks(std::span<Shard* const> shards);
int64_t advance_clocks_us(std::span<Shard* const> shards);  // returns microseconds
// Locks all of these shards, or none if one is busy. A thread that holds no shard and wants only
// one waits up to 2 ms for its readers.
bool try_lock_shards(const Server& server, std::span<Shard* const> shards);
// Waits until all of them are free at once, and holds none meanwhile (I3). A single shard comes
// even if its queue never ends. False: `cancel` was set while it waited.
// REQUIRES: the thread is no loop, and holds no shard.
bool lock_shards(Server& server, std::span<Shard* const> shards,
                 const std::atomic<bool>* cancel = nullptr);
void publish_all_memory(std::span<Shard* const> shards);
void unlock_shards(const Server& server, std::span<Shard* const> shards, Mailbox* loop = nullptr);
// Runs `f` on a loop that has locked these shards.
std::future<void> post_locked(Server& server, std::span<Shard* const> shards,
                              std::function<void()> f);

// ---- try

// False: a shard is busy, and `f` has not run.
template <typename F>
bool try_with_shards(Server& server, std::span<Shard* const> shards, F f,
                     const GuardOptions& options = {}) {
  if (!try_lock_shards(server, shards)) return false;
  ShardGuard(server, shards, options).run(f);
  unlock_shards(server, shards, options.loop);
  return true;
}

template <typename F>
bool try_with_shard(Server& server, size_t index, F f, const GuardOptions& options = {}) {
  return try_with_shards(server, server.shards.all().subspan(index, 1), std::move(f), options);
}

// ---- wait

// If `cancel` is set while it waits, it may return without running `f`.
// REQUIRES: the thread is no loop, and holds no shard.
template <typename F>
void with_shard(Server& server, size_t index, F f, const std::atomic<bool>* cancel = nullptr) {
  const std::span<Shard* const> shard = server.shards.all().subspan(index, 1);
  if (!lock_shards(server, shard, cancel)) return;
  ShardGuard(server, shard).run(f);
  unlock_shards(server, shard);
}

// ---- post

// `f` joins the queue of the shard, so its holder runs it. Any thread. With `options.loop`, it may
// run inside this call.
template <typename F>
void post_with_shard(Server& server, size_t index, const F& f, const GuardOptions& options = {}) {
  Mailbox& loop = options.loop ? *options.loop : *server.loops[index % server.loops.size()];
  const std::span<Shard* const> shard = server.shards.all().subspan(index, 1);
  const auto guarded = [&server, shard, f, options] { ShardGuard(server, shard, options).run(f); };
  const auto push = [shard, guarded, &loop] { shard[0]->lock.push_call(guarded, loop); };
  options.loop ? push() : loop.post_call(push);
}

// A loop runs `f` when it has all of these shards. The result is ready when they are unlocked.
// Any thread. REQUIRES: the loops run. `shards` is in ascending order, and lasts until then.
template <typename F>
std::future<void> post_with_shards(Server& server, std::span<Shard* const> shards, F f) {
  return post_locked(server, shards,
                     [&server, shards, f = std::move(f)] { ShardGuard(server, shards).run(f); });
}

// These functions run in the order of their posting (I3).
template <typename F>
std::future<void> post_with_all_shards(Server& server, F f) {
  return post_with_shards(server, server.shards.all(), std::move(f));
}

}  // namespace cobnut
