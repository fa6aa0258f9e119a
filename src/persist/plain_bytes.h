// Files hold each value whole and plain, so their size does not follow from the used memory alone.
#pragma once

#include <cstdint>

#include "keyspace/compression/compressible.h"
#include "keyspace/values/entry_store.h"
#include "server_state/compression.h"
#include "server_state/server.h"

namespace cobnut {

// Any thread.
inline uint64_t cold_value_bytes(const Server& server) {
  uint64_t bytes = 0;
  for (const Shard* shard : server.shards) bytes += shard->keyspace.cold_counts().bytes.get();
  return bytes;
}

// The bytes of values that compression, layouts and the tier keep out of memory. Any thread.
inline uint64_t bytes_spared(const Server& server) {
  return server.compression.stats().saved_bytes + block_totals().saved_bytes +
         server.sums.sizes().layout_saved_bytes + cold_value_bytes(server);
}

}  // namespace cobnut
