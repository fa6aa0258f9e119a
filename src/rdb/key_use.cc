#include "rdb/key_use.h"

namespace cobnut::rdb {

AccessHistory use_of(const Keyspace& keyspace, const Entry& entry) {
  if (!keyspace.counts_uses(entry))
    return {.idle_seconds = entry.idle_seconds(keyspace.clock_ms())};
  return {.frequency = static_cast<int>(keyspace.frequency(entry))};
}

}  // namespace cobnut::rdb
