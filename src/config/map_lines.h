// Maps in redis.conf and in flags: `map "page:*" max-size 40% ttl 5m`. One thread.
#pragma once

#include <string>
#include <vector>

#include "config/config_loader.h"
#include "config/map_fields.h"

namespace cobnut {

constexpr Bytes kMapDirective = "map";  // in TOML a table of tables: [map."page:*"]

// Reads the words after `map` or `--map`: a name, and then fields with their values.
void read_map_args(std::vector<std::string> words, Setting written, ConfigLoader& loader);

// For CONFIG REWRITE. In all of these, `before` is what a file and the files that it includes say.

// The fields that the file has to change or add. A map that it lacks starts with the defaults.
std::vector<const MapField*> changed_fields(const Options& before, const MapDefinition& map);
// Drops the lines of deleted maps, and corrects values that are no longer true. A field that no
// line names joins the last line of its map.
void replace_map_lines(std::vector<std::string>& lines, const Options& before,
                       const Options& options);
// The lines that the file needs at its end: for new maps, and to override included files.
std::vector<std::string> missing_map_lines(const Options& before, const Options& options);

}  // namespace cobnut
