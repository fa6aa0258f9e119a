// What a shard counts about hash fields with a TTL. The thread that holds the shard writes the
// counters, and INFO reads them from any thread.
#pragma once

#include <vector>

#include "metrics/counters.h"

namespace cobnut {

struct FieldTtlCounts {
  std::vector<Counter> hashes;  // keys with Entry::has_expiring_fields(), by database
  Counter expired;              // fields that have expired, or were given a time in the past
};

}  // namespace cobnut
