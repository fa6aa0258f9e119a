// For commands that replace a key as a whole: RESTORE, COPY and RENAME.
#pragma once

#include "keyspace/eviction/frequency.h"
#include "keyspace/keyspace.h"

namespace cobnut {

// The key counts as new, as on Redis: how the old one was used says nothing about its successor.
// REQUIRES: the key is there.
inline void begin_use_anew(Keyspace& keyspace, int db, const Key& key) {
  constexpr AccessHistory kOfNewKey{.idle_seconds = 0, .frequency = FrequencyRule::kOfNewKey};
  keyspace.set_access_history(keyspace.peek(db, key), kOfNewKey);
}

}  // namespace cobnut
