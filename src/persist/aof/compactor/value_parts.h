// Copies a large hash, set or sorted set into the log in parts, so that no step holds its shard for
// long. A part has all members whose hashes lie in one range (record_content.h), and part_merger.h
// puts it back.
//
// Commands may change the value between two parts. A replay runs them on a value that still lacks
// the later ranges, or has stale members there. It ends with the right value because of two rules:
//
//   V1  The record of a command treats each member by itself. A command that chooses members by
//       rank or at random is recorded with their names.
//   V2  A part replaces all members in its range, and it sets the key's expiry.
//
// Owner: the thread that holds the shard.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "keyspace/keyspace.h"

namespace cobnut::aof {

// A collection that takes at most this much memory is copied at once.
constexpr size_t kWholeValueBytesMax = 256 << 10;

// A value in parts or pieces, as a start has found it.
struct FragmentedValue {
  Position position = 0;          // the position of its key
  std::vector<uint64_t> numbers;  // the numbers of its records in the stream (A1)
  uint64_t bytes = 0;
};

// Whether it is a hash, a set or a sorted set that takes more than 256 KB of memory. A packed
// encoding never goes in parts, because it is copied as one block. O(1).
bool goes_in_parts(const Entry& entry);

// Appends one record with the members from the hash `first` on, those that have expired included.
// Returns where the next part begins, or nothing after the last part. `now_ms` is Unix time.
// REQUIRES: goes_in_parts(entry); `first` is 0, or an earlier call has returned it; the log is told
// that it needs format 2.
std::optional<uint64_t> append_next_part(std::string& to, const Keyspace& home, int64_t now_ms,
                                         int db, Bytes key, const Entry& entry, uint64_t first);

}  // namespace cobnut::aof
