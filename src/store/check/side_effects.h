// Finds the maps whose keys go stale by the server's own writes. A cascade or a trigger changes
// their rows, and they neither follow their store nor have a `ttl`.
#pragma once

#include <map>
#include <memory>
#include <span>
#include <string>

#include "config/map_definition.h"
#include "store_protocol/store_protocol.h"

namespace cobnut {
struct Server;
}

namespace cobnut::store {

struct MapAndCatalog {
  MapDefinition map;
  std::shared_ptr<const TableCatalog> catalog;  // nullptr: it has not been read
};
// A warning for each such map, by its name. Pure.
std::map<std::string, std::string> side_effect_warnings(std::span<const MapAndCatalog> maps);

// Logs them for the maps in force, once for each map. Any thread that holds no shard.
void log_side_effects(const Server& server);

}  // namespace cobnut::store
