// The background work that every keyspace needs. It removes expired keys, frees deleted and flushed
// values, shrinks the hash tables, and defragments memory.
//
// Owner: the thread that holds the shard.
#pragma once

#include "keyspace/keyspace.h"

namespace cobnut {

class WorkFlag;
struct DefragCounts;
struct DefragLimits;

class Upkeep {
 public:
  Upkeep(Keyspace& keyspace, KeyspaceParts& parts) : keyspace_(keyspace), parts_(parts) {}

  // Expires, frees and shrinks for about `budget_us`, but does not defragment. Returns true if more
  // work is due.
  bool run(int64_t budget_us);

  // Removes expired keys for about `budget_us`, if the expiry wheel says that there may be some.
  void remove_expired_keys(int64_t budget_us);
  // Frees the wheel's items that no key needs. Call it when Wheel::is_mostly_stale().
  void drop_stale_timers();
  // Removes this key if it has expired, or else its expired members, in all databases.
  // REQUIRES: expiry is not paused.
  void expire_key(const Key& key);
  // Returns the Unix time at which run() next has to look for expired keys, or INT64_MAX for never.
  int64_t next_expiry_ms() const;
  // Returns the Unix time at which work becomes due even if nobody uses the shard, or INT64_MAX for
  // never. `flag` is raised once if a key gets an earlier deadline. Pass nullptr to stop watching.
  int64_t watch_deadlines(WorkFlag* flag);
  // Counts all changes of keys, including expiry and eviction. Any thread may call it.
  uint64_t changes() const;
  // Implements DEBUG SET-ACTIVE-EXPIRE. While it is off, lookups still remove expired keys.
  void set_active_expire(bool active) { active_expire_ = active; }
  bool active_expire() const { return active_expire_; }

  // Frees some flushed or deleted data, for about 40 us. Returns true if more may be left. Writes
  // under maxmemory call this, so that new data does not arrive faster than old data is freed.
  bool free_piece();

  // Compacts entries for about `budget_us`, so that memory can be returned to the system. Returns
  // true if more work is due. The call is very cheap if there is nothing to do. After a round that
  // has gained nothing, it backs off until the keys change.
  bool defragment(const DefragLimits& limits, int64_t budget_us);
  DefragCounts& defrag_counts() const;

 private:
  void drop_needless_items();
  bool expire_slice(int64_t deadline_us);
  bool free_slice(int64_t deadline_us);
  bool shrink_slice(int64_t deadline_us);
  void shorten_defrag_backoff();

  Keyspace& keyspace_;
  KeyspaceParts& parts_;
  uint64_t defrag_changes_ = 0;          // changes() at the last defragment()
  int64_t defrag_retry_ms_ = INT64_MAX;  // Unix time at which the backoff is reset
  bool active_expire_ = true;
};

}  // namespace cobnut
