// The record of a whole value (record.h), made from the entry of its key. Owner: the thread that
// holds the shard.
#pragma once

#include <cstdint>
#include <string>

#include "command_api/changes/record.h"
#include "keyspace/keyspace.h"

namespace cobnut {

// A record of kind kValue with the key's expiry and its last use, but without the value. `now_ms`
// is Unix time.
Record record_of_key(const Keyspace& home, int64_t now_ms, int db, Bytes key, const Entry& entry);

// Appends `record` with the value of `entry`, which is written straight into `to`. Members that
// have expired are included. REQUIRES: record.value is empty.
void append_value_record(std::string& to, const Record& record, const Entry& entry);

// The location of a key whose whole record was counted at `counted`. It is empty if the record does
// not describe the key completely: SET leaves a key spared from eviction, but does not say so.
inline LogLocation location_by(const Record& record, const Entry& entry, LogLocation counted) {
  const bool lacks_flag = entry.is_sticky() && (record.flags & Record::kStays) == 0;
  return lacks_flag || record.is_fragment() ? LogLocation() : counted;
}

}  // namespace cobnut
