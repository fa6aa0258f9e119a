// A piece of a large hash, set or sorted set as a value of its own: all members whose hashes lie in
// one range. Owner: the thread that holds the value's shard.
#pragma once

#include <cstddef>
#include <cstdint>

#include "keyspace/values/entry.h"
#include "rdb/writer.h"

namespace cobnut::rdb {

// Tables and the index of a sorted set keep their members in the order of keyed_hash(). Their scan
// cursor is the top 48 bits of that hash.
constexpr unsigned kHashCursorShift = 16;

// Whether the value keeps its members in that order. The packed encodings do not.
bool has_member_ranges(const Entry& entry);

// The range ends soon after it has reached one of these. It is never cut inside a member.
struct RangeSize {
  size_t bytes;
  size_t members;
};

// Writes the value type and the members from the hash `first` on, those that have expired
// included. Returns the last hash of the range. Only a range that ends with UINT64_MAX may be
// empty. REQUIRES: has_member_ranges(); `first` is 0, or follows a hash that this has returned.
uint64_t save_member_range(Writer& out, const Entry& entry, uint64_t first, RangeSize size);

}  // namespace cobnut::rdb
