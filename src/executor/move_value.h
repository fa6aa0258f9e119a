// Moves the value of one key to another key, for RENAME, MOVE and their replay.
#pragma once

#include "base/hash.h"
#include "keyspace/keyspace.h"

namespace cobnut {

struct KeyAt {
  Keyspace& home;
  int db;
  Key key;
};

// Returns a view of the entry's value, for Keyspace::put(). A compressed string is decompressed
// into `buffer`.
Value value_of(Found found, TextBuffer& buffer);

// Moves the value and its expiry time from `from` to `to`, replacing any value there. A Collection
// or a long uncompressed string is not copied, even between shards. `from` is removed with `event`,
// and the caller sends the notification for `to`.
// REQUIRES: `from` exists, and is not `to`.
WriteResult move_value(const KeyAt& from, const KeyAt& to, Event event);

}  // namespace cobnut
