// The locked shards of a command that runs outside of a batch
// (executor/deferred/deferred_command.h). It also keeps their time, and records their changes.
//
// A script with the script lock (shard/sequencer.h) starts with the shards of its KEYS, and locks
// others when its commands need them. It keeps all until its end. That is two-phase locking, so the
// script is atomic. Owner: the thread that runs the command.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "base/clock.h"
#include "command_api/changes/effects.h"
#include "executor/call.h"
#include "executor/locks/route.h"
#include "keyspace/scopes.h"
#include "server_state/server.h"

namespace cobnut {

class CommandLocks {
 public:
  explicit CommandLocks(Server& server) : server_(server), set_(server.shards) {}

  // Starts with the shards in `first`, and sets their time.
  // REQUIRES: they are locked, and stay locked until end().
  void begin(std::span<Shard* const> first);
  void record() { effects_.begin(server_.change_listeners, all_); }
  // Sets all locked shards to the present time, including those that were set back to the script's
  // time. REQUIRES: changes are not being recorded.
  void advance_time();
  // Unlocks the shards that lock_for() has locked. REQUIRES: changes are not being recorded.
  void end(Mailbox& me);

  std::span<Shard* const> all() const { return all_; }
  size_t late_count() const { return all_.size() - first_count_; }
  int64_t clock_ms() const { return now_.clock_ms; }
  int64_t unix_us() const { return unix_us_; }
  Effects& effects() { return effects_; }
  Call::Locks held() { return {now_.unix_ms, &set_, effects_.if_begun()}; }
  bool is_behind(const Keys& keys) const { return keys.held() == &set_; }

  // -- Locking further shards, for a script that holds the script lock
  // A callback that is polled while the script waits for a shard. It may yield. It returns true if
  // the script must end.
  using IsKilled = std::function<bool()>;
  // Locks the shards that one command of the script needs: those of its route, and those to which
  // blocked clients would move its elements. Returns false if the script was killed while it
  // waited.
  // REQUIRES: the request is routable(), and its keys are set. The caller is on a fiber of this
  // loop.
  bool lock_for(const Request& request, Mailbox& me, const IsKilled& is_killed);

 private:
  struct SetBack {
    SetBack(Keyspace& keyspace, int64_t script_ms)
        : own_ms(keyspace.now_ms()), script_time(keyspace, script_ms) {}
    const int64_t own_ms;  // the shard's own Unix time before it was set back
    const TimeOverride script_time;
  };

  bool lock_shard(size_t index, Mailbox& me, const IsKilled& is_killed) {
    return set_.has(index) || lock_late(*server_.shards[index], me, is_killed);
  }
  bool lock_route(const Request& request, Mailbox& me, const IsKilled& is_killed);
  bool lock_late(Shard& shard, Mailbox& me, const IsKilled& is_killed);
  void add(Shard& shard);
  void remove_expired_keys(const Request& request);

  Server& server_;
  ShardSet set_;
  std::vector<Shard*> all_;  // the shards from begin(), then those that lock_for() has locked
  size_t first_count_ = 0;
  bool have_waiters_ = false;
  Timestamp now_{};
  int64_t unix_us_ = 0;  // the time of now_, as Unix microseconds
  Effects effects_;
  // The shards locked by lock_for() whose own time is later than the script's, by shard index. They
  // use the script's time while it runs, so that no key expires inside the script that set it.
  std::unordered_map<size_t, SetBack> set_back_;
  // Keys that the script has written in the shards of set_back_.
  std::unordered_set<Position> written_;
};

}  // namespace cobnut
