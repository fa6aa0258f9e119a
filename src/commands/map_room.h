// A value that alone is larger than the max-size of its map would evict all other keys, and then go
// itself. Admission refuses it if the request shows its size (executor/eviction/map_limits.h).
// Every other command that makes a value asks here, before it changes anything.
//
// A function that returns false has replied with the map's OOM error.
#pragma once

#include <cstddef>

#include "command_api/command.h"

namespace cobnut {

// `weight`: the bytes that the key would take.
bool fits_map(Context& cx, int db, const Key& key, size_t weight);
bool value_fits_map(Context& cx, int db, const Key& key, const Value& value);
// For Keyspace::resize_string(). A string that does not grow always fits.
bool string_fits_map(Context& cx, const Key& key, Found found, size_t bytes);

// Whether the second key is in a map with a limit in bytes, and the first one is not in that map.
bool enters_limited_map(const Context& cx, int from_db, const Key& from, int to_db, const Key& to);

}  // namespace cobnut
