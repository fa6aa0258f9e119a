// A page of keys, and the details of one. Neither keeps any state between requests.
// Owner: the thread of the HTTP port. REQUIRES: the database exists.
#pragma once

#include <cstddef>
#include <cstdint>

#include "http/json.h"
#include "http/keys/key_permissions.h"

namespace cobnut::http {

struct BrowseRequest {
  // Matching one name takes up to this times kLinkedNameBytesMax steps.
  static constexpr size_t kPatternBytesMax = 256;

  int db = 0;
  Bytes pattern;
  uint64_t cursor = 0;  // a SCAN cursor
};

// Scans until it has a page of keys, its time is up, or it meets a busy shard.
Json::Members browse_keys(Server& server, const KeyPermissions& permissions,
                          const BrowseRequest& request);
// A forbidden key is not even looked up.
Json::Members describe_key(Server& server, const KeyPermissions& permissions, int db, Bytes key);

}  // namespace cobnut::http
