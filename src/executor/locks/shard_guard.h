// Locks shards for all work outside of commands, and does the duties that come with the lock.
//
// The holder of a shard has duties to the clients that wait for its keys, to the AOF and to the
// memory limit. A ShardGuard does them in this order:
//
//   1. It sets the time of the shards, the same for all of them.
//   2. It starts recording changes (I19). So the holder may look keys up, which removes expired
//      ones. It may also remove other keys, but only a command may store a value.
//   3. At its end, it serves the blocked clients whose keys have changed.
//   4. It notifies the change listeners: first the AOF, then clients.
//   5. It publishes the shards' memory usage.
//
// There are three ways to lock shards, run a function under a guard, and unlock them. They differ
// in what they do if a shard is busy:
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
// after each command. A deferred command (command_locks.h) posts its reply in the middle of duty 4.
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

// Options of a ShardGuard. The defaults suit any thread, even inside a command. A loop that is not
// running a command passes between_commands() from executor/key_serving.h.
struct GuardOptions {
  // The caller's loop, which runs the commands queued at the shards when they are unlocked. If it
  // is nullptr, some loop gets a message to run them.
  Mailbox* loop = nullptr;
  // The function that serves blocked clients by running their commands. If it is nullptr, a loop's
  // background work serves them soon.
  void (*serve)(Server&, std::span<Shard* const>, Effects*) = nullptr;
  // True to leave the shards' time as it is, because the caller has set it.
  bool keeps_time = false;
  // True if a small change of memory usage may stay unpublished, as it does after a command.
  bool keeps_slack = false;
};

class ShardGuard {
 public:
  // REQUIRES: the shards are locked exclusively. The locks and `shards` last until finish().
  ShardGuard(Server& server, std::span<Shard* const> shards, const GuardOptions& options = {});
  ~ShardGuard();
  ShardGuard(const ShardGuard&) = delete;
  ShardGuard& operator=(const ShardGuard&) = delete;

  Effects* effects() { return effects_.if_begun(); }  // nullptr if changes are not being recorded
  // Serves blocked clients, notifies listeners and publishes memory usage now, instead of in the
  // destructor. Returns the AOF and backup positions that a reply must wait for if it shows data
  // from these shards.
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

// ---- Building blocks of the try, wait and post functions below
// The loaders at startup use them without a guard, because loaded keys do not count as changes.

// Sets these shards to the present time, and returns it as Unix time. REQUIRES: they are locked.
int64_t advance_clocks(std::span<Shard* const> shards);
// Like advance_clocks(), but returns microseconds.
int64_t advance_clocks_us(std::span<Shard* const> shards);
// Locks all of these shards, or none if one is busy. A thread that holds no shard and wants only
// one waits up to 2 ms for that shard's readers to leave.
bool try_lock_shards(const Server& server, std::span<Shard* const> shards);
// Waits until it can lock all of these shards at once, and holds none meanwhile (I3). A single
// shard is obtained even if its queue is never empty. Returns false if `cancel` was set while it
// waited.
// REQUIRES: the thread is not an event loop, and holds no shard.
bool lock_shards(Server& server, std::span<Shard* const> shards,
                 const std::atomic<bool>* cancel = nullptr);
void publish_all_memory(std::span<Shard* const> shards);
void unlock_shards(const Server& server, std::span<Shard* const> shards, Mailbox* loop = nullptr);
// Runs `f` on a loop that has locked these shards.
std::future<void> post_locked(Server& server, std::span<Shard* const> shards,
                              std::function<void()> f);

// ---- Try: give up if a shard is busy

// Runs `f` with the shards locked. Returns false without running `f` if a shard is busy.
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

// ---- Wait: block the thread until the shard is free

// Locks the shard and runs `f`. If `cancel` is set while it waits, it may return without running
// `f`. REQUIRES: the thread is not an event loop, and holds no shard.
template <typename F>
void with_shard(Server& server, size_t index, F f, const std::atomic<bool>* cancel = nullptr) {
  const std::span<Shard* const> shard = server.shards.all().subspan(index, 1);
  if (!lock_shards(server, shard, cancel)) return;
  ShardGuard(server, shard).run(f);
  unlock_shards(server, shard);
}

// ---- Post: queue the function for a loop to run

// Puts `f` into the shard's queue, where the thread that holds the shard runs it. Any thread may
// call this. If `options.loop` is set, `f` may run before this call returns.
template <typename F>
void post_with_shard(Server& server, size_t index, const F& f, const GuardOptions& options = {}) {
  Mailbox& loop = options.loop ? *options.loop : *server.loops[index % server.loops.size()];
  const std::span<Shard* const> shard = server.shards.all().subspan(index, 1);
  const auto guarded = [&server, shard, f, options] { ShardGuard(server, shard, options).run(f); };
  const auto push = [shard, guarded, &loop] { shard[0]->lock.push_call(guarded, loop); };
  options.loop ? push() : loop.post_call(push);
}

// Makes a loop run `f` once it has locked all of these shards. The future is ready when they are
// unlocked again. Any thread may call this.
// REQUIRES: the loops are running. `shards` is in ascending order, and stays valid until the future
// is ready.
template <typename F>
std::future<void> post_with_shards(Server& server, std::span<Shard* const> shards, F f) {
  return post_locked(server, shards,
                     [&server, shards, f = std::move(f)] { ShardGuard(server, shards).run(f); });
}

// Makes a loop run `f` with all shards locked. Such functions run in the order in which they were
// posted (I3).
template <typename F>
std::future<void> post_with_all_shards(Server& server, F f) {
  return post_with_shards(server, server.shards.all(), std::move(f));
}

}  // namespace cobnut
