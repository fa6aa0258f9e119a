// The background work that every keyspace needs: it removes what has expired, frees what was
// deleted or flushed, makes tables smaller, and moves entries together.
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

  // All of it except defragment(), for about `budget_us`. True: more is due.
  bool run(int64_t budget_us);

  void remove_expired_keys(
      int64_t budget_us);  // removes keys that have expired, if there may be some
  // Removes what has expired of this key and its members, in all databases. REQUIRES: expiry is not
  // paused.
  void expire_key(const Key& key);
  int64_t next_expiry_ms() const;  // when run() has to look for those, or INT64_MAX
  // Returns when work becomes due although nobody holds the shard: Unix ms, or INT64_MAX. The flag
  // is raised once if a key gets an earlier deadline. nullptr: nobody watches any more.
  int64_t watch_deadlines(WorkFlag* flag);
  uint64_t changes() const;  // of keys, with expiry and eviction. Any thread
  // DEBUG SET-ACTIVE-EXPIRE. Lookups still remove keys that have expired.
  void set_active_expire(bool active) { active_expire_ = active; }
  bool active_expire() const { return active_expire_; }

  // Frees a piece of what was flushed or deleted, about 40 us. True: more may be left. For a
  // write under maxmemory, so that new data does not come in faster than old data goes.
  bool free_piece();

  // Moves entries together, so that memory becomes free for the system, for about `budget_us`.
  // True: more is due. Costs nothing to speak of when nothing is. After a round that has gained
  // nothing it backs off until the keys change.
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
  int64_t defrag_retry_ms_ = INT64_MAX;  // Unix
  bool active_expire_ = true;
};

}  // namespace cobnut
