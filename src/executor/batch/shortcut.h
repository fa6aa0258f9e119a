// How DBSIZE, RANDOMKEY and KEYS run without locking all shards:
//
//   DBSIZE      takes the exact sum of the shards' counters
//   RANDOMKEY   draws a shard by its number of keys, and shares only that
//   KEYS        locks only the shards that have keys, if these are few
//
// All is decided before the command runs, so there is nothing to take back. Where the shortcut
// fails, the command gets all shards. Transactions and scripts never try it.
//
// The loop shares the first shard while it counts. That keeps out all work that needs
// that shard, such as a full sync, or the record that hides a slot (I20). Owner: the loop's thread.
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

  // True: the request may run with the shards that are locked now. Either way the caller unlocks
  // them. REQUIRES: the batch is empty.
  bool try_for(const Request& request) {
    return (request.spec->flags & (kCountsKeys | kDrawsKey | kListsKeys)) && prepare(request);
  }
  template <typename Run>
  void use_for(Run run) const {
    in_use_ = this;
    run();
    in_use_ = nullptr;
  }

  // -- for the command. With kListsKeys, all keys are in the shards of Keys::held().
  static const Shortcut* in_use() { return in_use_; }             // nullptr: it has all shards
  uint64_t count() const { return count_; }                       // kCountsKeys
  const std::optional<std::string>& key() const { return key_; }  // kDrawsKey. Nothing: no keys

 private:
  bool prepare(const Request& request);
  bool share_first_shard();
  bool count_keys(const CommandSpec& spec, int db);
  bool draw_key(const CommandSpec& spec, int db);
  bool lock_shards_with_keys(const CommandSpec& spec, int db);

  static inline constinit thread_local const Shortcut* in_use_ = nullptr;

  Server& server_;
  BatchLocks& locks_;
  uint64_t count_ = 0;
  std::optional<std::string> key_;
};

}  // namespace cobnut
