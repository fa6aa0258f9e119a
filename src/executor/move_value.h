// Gives the value of one key to another key: RENAME and MOVE do it, and so does their replay.
#pragma once

#include "base/hash.h"
#include "keyspace/keyspace.h"

namespace cobnut {

struct KeyAt {
  Keyspace& home;
  int db;
  Key key;
};

// A view of what the entry holds, for Keyspace::put(). A compressed string goes into `buffer`.
Value value_of(Found found, TextBuffer& buffer);

// The value goes with its expiry, and replaces that of `to`. A Collection or a long plain string
// is not copied, even to another shard. `from` is removed with `event`; the caller announces `to`.
// REQUIRES: `from` is there, and is not `to`.
WriteResult move_value(const KeyAt& from, const KeyAt& to, Event event);

}  // namespace cobnut
