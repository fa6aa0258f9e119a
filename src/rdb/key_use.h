// How a key is used, as files keep it over a restart. Keyspace::set_access_history() takes it back.
#pragma once

#include "keyspace/keyspace.h"

namespace cobnut::rdb {

// How often if the policy is *-lfu, else how long ago. REQUIRES: the key's shard is held.
AccessHistory use_of(const Keyspace& keyspace, const Entry& entry);

}  // namespace cobnut::rdb
