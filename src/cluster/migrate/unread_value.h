// What both kinds of migration do with a key whose cold value cannot be read.
//
// Owner: the thread that holds the key's shard.
#pragma once

#include <string>

#include "base/log.h"
#include "keyspace/eviction/evictor.h"
#include "keyspace/keyspace.h"
#include "tier/stub.h"

namespace cobnut {

struct UnreadValue {
  static constexpr size_t kKeyShown = 128;  // bytes

  std::string key;
  tier::Fault fault;

  // True: the value was lost and its key has gone, so the migration goes on without it. REQUIRES:
  // the caller is no listener, and no walk is in its step.
  bool evict(Keyspace& home, int db) const {
    return fault == tier::Fault::kDamaged && home.evictor().evict_if_allowed(db, Key(key));
  }
  // Why the migration fails otherwise, as a reply and for the log.
  std::string error() const {
    return std::string(tier::error_of(fault)) + " (key " + log::user_data(key, kKeyShown) + ")";
  }
};

}  // namespace cobnut
