// Maps in redis.conf and in flags: `map "page:*" max-size 40% ttl 5m`. One thread.
#pragma once

#include <string>
#include <vector>

#include "config/reading.h"

namespace cobnut {

constexpr Bytes kMapDirective = "map";  // in TOML a table of tables: [map."page:*"]

// Reads the words after `map` or `--map`: a name, and then fields with their values.
void read_map_words(std::vector<std::string> words, Setting written, ConfigReading& reading);

}  // namespace cobnut
