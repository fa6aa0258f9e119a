// Options from TOML (`[table]`, `name = value`; conf/reference.toml has them all) and back into it.
// One thread.
#pragma once

#include <string>

#include "base/bytes.h"
#include "config/config_loader.h"
#include "config/map_fields.h"
#include "config/rewrite.h"

namespace cobnut {

// Overrides what the text names and leaves the rest. `path` is only named in problems.
void read_toml(Bytes text, const std::string& path, ConfigLoader& loader);

// The text, changed so that it gives `options`: values that differ are replaced, missing ones are
// added to their table; all else stays as it is, comments included. REQUIRES: read_toml() finds no
// problem in it.
std::string rewritten_toml(Bytes text, const Options& options);
// The same for the maps. A deleted map loses its table, with the comments in it.
std::string rewritten_toml_maps(Bytes text, const Options& options);
// The same for the table of users.
std::string rewritten_toml_users(Bytes text, const WantedUsers& wanted);

// The option's value as TOML writes it.
std::string toml_value(const Options& options, const Option& option);
std::string toml_value(const MapDefinition& map, const MapField& field);

}  // namespace cobnut
