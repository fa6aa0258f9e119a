// How much memory it takes to serialize a value in one piece. Owner: the thread that holds the
// value's shard. REQUIRES: the entry is not cold.
#pragma once

#include <cstddef>

#include "keyspace/values/entry.h"

namespace cobnut::rdb {

// Estimates the size of the serialized value without compression. It is seldom too low.
size_t plain_dump_bytes(const Entry& entry);
// Estimates the peak of dump(), with its payload.
size_t dump_memory_bytes(const Entry& entry);

}  // namespace cobnut::rdb
