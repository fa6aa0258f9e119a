// A scope in which no key gets the TTL of its map. Keys that come from a file, a master or a slot
// migration have the expiry that they had there, or none.
//
// Owner: the thread that holds the shard.
#pragma once

#include "keyspace/keyspace.h"

namespace cobnut {

class WithoutMapTtl {
 public:
  explicit WithoutMapTtl(Keyspace& keyspace)
      : keyspace_(keyspace), applied_(keyspace.set_applies_map_ttl(false)) {}
  ~WithoutMapTtl() { keyspace_.set_applies_map_ttl(applied_); }
  WithoutMapTtl(const WithoutMapTtl&) = delete;
  WithoutMapTtl& operator=(const WithoutMapTtl&) = delete;

 private:
  Keyspace& keyspace_;
  const bool applied_;
};

}  // namespace cobnut
