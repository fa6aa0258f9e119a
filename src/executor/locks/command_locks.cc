#include "executor/locks/command_locks.h"

#include <algorithm>
#include <thread>

#include "base/assert.h"
#include "base/fiber.h"
#include "executor/admission/request_keys.h"
#include "executor/locks/shard_guard.h"
#include "executor/waits/key_waits.h"
#include "keyspace/upkeep.h"
#include "shard/late_lock.h"
#include "shard/lock_checks.h"
#include "shard/ordered_lock.h"

namespace cobnut {

void CommandLocks::begin(std::span<Shard* const> first) {
  DEBUG_ASSERT(are_held(first));
  for (Shard* shard : first) add(*shard);
  first_count_ = first.size();
  advance_time();
}

void CommandLocks::add(Shard& shard) {
  set_.add_shard(shard.lock.id());
  all_.push_back(&shard);
  have_waiters_ |= !shard.waits.empty();
}

void CommandLocks::advance_time() {
  DEBUG_ASSERT(effects_.if_begun() == nullptr);
  if (!set_back_.empty()) set_back_.clear();
  unix_us_ = advance_clocks_us(all_);
  now_ = {all_.front()->keyspace.clock_ms(), unix_us_ / 1000};
}

void CommandLocks::end(Mailbox& me) {
  DEBUG_ASSERT(effects_.if_begun() == nullptr);
  if (!set_back_.empty()) set_back_.clear();
  if (!written_.empty()) written_ = {};
  for (const Shard* shard : all_) set_.remove_shard(shard->lock.id());
  for (Shard* shard : all().subspan(first_count_)) shard->unlock(me);
  all_.clear();
  first_count_ = 0;
  have_waiters_ = false;
}

// ---- a script needs more

bool CommandLocks::lock_for(const Request& request, Mailbox& me, const IsKilled& is_killed) {
  DEBUG_ASSERT(routable(request.spec, request.args.argv()));
  if (!lock_route(request, me, is_killed)) return false;
  while (have_waiters_) {
    const std::vector<uint32_t> targets = missing_shards(request, set_);
    if (targets.empty()) break;
    for (const uint32_t index : targets) {
      if (!lock_shard(index, me, is_killed)) return false;
    }
  }
  if (!set_back_.empty()) [[unlikely]]
    remove_expired_keys(request);
  return true;
}

bool CommandLocks::lock_route(const Request& request, Mailbox& me, const IsKilled& is_killed) {
  const auto lock_all = [&](std::span<Shard* const> shards) {
    return std::ranges::all_of(
        shards, [&](const Shard* shard) { return lock_shard(shard->lock.id(), me, is_killed); });
  };
  // These take their shards by themselves, which they can't do inside a script.
  if (request.spec->flags & (kClusterAdmin | kSearches)) return lock_all(server_.shards.all());
  if (request.spec->route > Route::kKeys) return lock_all(WantedShards(server_).in_script(request));
  for (size_t i = 0; request.spec->route == Route::kKeys && i < request.args.key_count(); i++) {
    if (!lock_shard(server_.shards.index_of(request.args.key(i).position), me, is_killed))
      return false;
  }
  return true;
}

// False: the script was killed.
static bool await_late_entry(ShardLock& lock, Mailbox& me,
                             const CommandLocks::IsKilled& is_killed) {
  LateLock* const entry = LateLock::ask(lock, me);
  for (SpinBackoff backoff; !entry->take();) {
    if (me.idle() && backoff.pause()) continue;
    if (is_killed() && entry->give_up()) return false;
    if (backoff.is_over()) std::this_thread::yield();  // the holder may need this core
    Fiber::yield();
  }
  return true;
}

bool CommandLocks::lock_late(Shard& shard, Mailbox& me, const IsKilled& is_killed) {
  if (!shard.lock.try_lock() && !await_late_entry(shard.lock, me, is_killed)) return false;
  add(shard);
  Keyspace& keyspace = shard.keyspace;
  const int64_t clock_ms = std::max(keyspace.clock_ms(), now_.clock_ms);
  // The system's clock may have been set back since the shard was used.
  const int64_t own_ms =
      keyspace.now_ms() > now_.unix_ms ? std::min(keyspace.now_ms(), wall_clock_ms()) : 0;
  keyspace.set_time({clock_ms, std::max(own_ms, now_.unix_ms)});
  // While expiry is paused, what has expired could not be removed, and must stay hidden.
  if (own_ms > now_.unix_ms && !keyspace.expiry_paused())
    set_back_.try_emplace(shard.lock.id(), keyspace, now_.unix_ms);
  // CLIENT TRACKING needs no shard, so somebody may have begun to listen since the start.
  effects_.if_begun() != nullptr ? effects_.attach(shard) : record();
  return true;
}

// Other clients may have seen these keys or their members as expired, so the script must not see
// them.
void CommandLocks::remove_expired_keys(const Request& request) {
  for_each_key(*request.spec, request.args, [&](const Key& key) {
    const size_t index = server_.shards.index_of(key.position);
    const auto set_back = set_back_.find(index);
    if (set_back == set_back_.end() || written_.contains(key.position)) return;
    Keyspace& keyspace = server_.shards[index]->keyspace;
    if (keyspace.expiry_paused()) return;
    const TimeOverride own_time(keyspace, set_back->second.own_ms);
    keyspace.upkeep().expire_key(key);
    if (request.spec->flags & kWrite) written_.insert(key.position);
  });
  if (effects_.if_begun() != nullptr) effects_.end_expiry();
}

}  // namespace cobnut
