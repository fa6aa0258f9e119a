// A key of a dump whose value is in the tier, with all that its record needs of the shard. The key
// itself may change or go afterwards, since the stub keeps the old value (T1, T2).
//
// Owner: one thread at a time. Only the constructor needs the shard.
#pragma once

#include <cstdint>
#include <list>

#include "keyspace/cold/materialized_entry.h"
#include "keyspace/keyspace.h"
#include "rdb/key_use.h"

namespace cobnut {

struct ColdKey {
  ColdKey(const Keyspace& its_home, int its_db, const Entry& entry)
      : home(its_home), db(its_db), use(rdb::use_of(home, entry)), stub(home, entry) {}

  const Keyspace& home;
  int db;  // in the dump
  AccessHistory use;
  PinnedStub stub;
};

// A list, so that no large array is copied while a shard is held.
using ColdKeys = std::list<ColdKey>;

}  // namespace cobnut
