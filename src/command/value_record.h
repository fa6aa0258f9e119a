// The record of a whole value (record.h), made from the entry of its key. Owner: the thread that
// holds the shard.
#pragma once

#include <cstdint>
#include <string>

#include "command/record.h"
#include "keyspace/keyspace.h"

namespace cobnut {

// A record of kind kValue with the key's expiry and its last use, but without the value. `now_ms`
// is Unix time.
Record record_of_key(const Keyspace& home, int64_t now_ms, int db, Bytes key, const Entry& entry);

// Appends `record` with the value of `entry`, which is written straight into `to`. Members that
// have expired are included. REQUIRES: record.value is empty.
void append_value_record(std::string& to, const Record& record, const Entry& entry);

}  // namespace cobnut
