// The end of a change of a hash, a set or a sorted set. Owner: the thread that holds the shard.
#pragma once

#include "keyspace/keyspace.h"

namespace cobnut {

// Call it after committed(). Removes the key if its collection is empty. `armed`: some member got a
// deadline, so the keyspace has to know when to look. False: there was no memory for that, and
// members that have expired are still not found by readers.
[[nodiscard]] inline bool settled(Keyspace& keyspace, int db, const Key& key, Found found,
                                  bool empty, bool armed) {
  if (empty) {
    keyspace.remove(db, key, found, Event::kDel);
    return true;
  }
  return !armed || keyspace.arm_members(db, key, found) == WriteResult::kOk;
}

}  // namespace cobnut
