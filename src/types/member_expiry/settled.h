// The last step of every change to a hash, a set or a sorted set.
// Owner: the thread that holds the shard.
#pragma once

#include "keyspace/keyspace.h"

namespace cobnut {

// Removes the key if its collection is `empty`. Otherwise, if `armed` says that some member got a
// TTL, schedules the members' expiry in the keyspace. Returns false if there is no memory for that.
// Even then, lookups still skip expired members. Call it after Keyspace::committed().
[[nodiscard]] inline bool settled(Keyspace& keyspace, int db, const Key& key, Found found,
                                  bool empty, bool armed) {
  if (empty) {
    keyspace.remove(db, key, found, Event::kDel);
    return true;
  }
  return !armed || keyspace.arm_members(db, key, found) == WriteResult::kOk;
}

}  // namespace cobnut
