// How DBSIZE, RANDOMKEY and KEYS run without locking all shards:
//
//   DBSIZE      takes the exact sum of the shards' counters
//   RANDOMKEY   picks a shard, weighted by its number of keys, and takes a shared lock on it
//   KEYS        locks only the shards that have keys, if these are few. Over many keys it
//               becomes a task, which locks shards by itself
//
// Everything is decided before the command runs, so nothing has to be undone. If the shortcut
// fails, the command locks all shards. Transactions and scripts never try it.
//
// While it counts, the loop holds a shared lock on the first shard. That excludes all work that
// needs this shard, such as a full sync or the record that hides a slot (I20).
// Owner: the loop's thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "command_api/request.h"
#include "executor/locks/batch_locks.h"

namespace cobnut {

class Shortcut {
 public:
  Shortcut(Server& server, BatchLocks& locks) : server_(server), locks_(locks) {}

  // Tries the shortcut. Returns true if the request may run with only the shards that are now
  // locked. The caller unlocks them in either case. REQUIRES: the batch is empty.
  bool try_for(const Request& request) {
    return (request.spec->flags & (kCountsKeys | kDrawsKey | kListsKeys)) && prepare(request);
  }
  template <typename Run>
  void use_for(Run run) const {
    in_use_ = this;
    run();
    in_use_ = nullptr;
  }

  // -- Results for the command
  // Returns the shortcut of the running command, or nullptr if that command holds all shards.
  static const Shortcut* in_use() { return in_use_; }
  uint64_t count() const { return count_; }  // number of keys, for a command with kCountsKeys
  // Returns the random key for a command with kDrawsKey, or nullopt if the database is empty.
  const std::optional<std::string>& key() const { return key_; }
  // Returns the session of a command with kListsKeys that must run as a task. With nullptr,
  // all keys are in the shards of Keys::held().
  Session* task_session() const { return task_session_; }

  // From this many keys on, KEYS is a task. Fewer take less than a millisecond.
  static constexpr uint64_t kTaskKeysMin = 10'000;

 private:
  bool prepare(const Request& request);
  bool share_first_shard();
  bool count_keys(const CommandSpec& spec, int db);
  bool draw_key(const CommandSpec& spec, int db);
  bool prepare_listing(const CommandSpec& spec, Session& session);

  static inline constinit thread_local const Shortcut* in_use_ = nullptr;

  Server& server_;
  BatchLocks& locks_;
  Session* task_session_ = nullptr;
  uint64_t count_ = 0;
  std::optional<std::string> key_;
};

}  // namespace cobnut
