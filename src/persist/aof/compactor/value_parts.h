// Copies a large hash, set or sorted set into the AOF in parts, so that its shard is never held for
// long. A part has all members whose hash codes lie in one range (record_content.h), and
// part_merger.h reassembles the value during replay.
//
// Clients may change the value between two parts. Replay then runs their commands on a value that
// still lacks the later parts. The final value is right because of two rules:
//
//   V1  A logged command affects each member independently of the others. For example, SPOP is
//       logged with the names of the members that it removed.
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

// Describes a large value that loading has found split over several records.
struct FragmentedValue {
  Position position = 0;          // the hash code of the key, which selects the shard
  std::vector<uint64_t> numbers;  // the sequence numbers of its records in the AOF (A1)
  uint64_t bytes = 0;
};

// Whether the value is a hash, a set or a sorted set that takes more than 256 KB of memory. A
// packed encoding never goes in parts, because it is copied as one block. O(1).
bool goes_in_parts(const Entry& entry);

// Appends one record with the next members in the order of their hash codes, from the code `first`
// on. It includes expired members. Returns the code where the next part begins, or nullopt at the
// end. `now_ms` is Unix time.
// REQUIRES: goes_in_parts(entry); `first` is 0, or an earlier call has returned it.
std::optional<uint64_t> append_next_part(std::string& to, const Keyspace& home, int64_t now_ms,
                                         int db, Bytes key, const Entry& entry, uint64_t first);

}  // namespace cobnut::aof
