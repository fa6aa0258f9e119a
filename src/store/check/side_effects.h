// Finds the maps whose keys can go stale through the server's own writes. That happens if a cascade
// or a trigger changes their rows, and they neither follow their store nor have a `ttl`.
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
  std::shared_ptr<const TableCatalog> catalog;  // It is nullptr if it has not been read.
};
// Returns a warning for each such map, by the map's name. It has no side effects.
std::map<std::string, std::string> side_effect_warnings(std::span<const MapAndCatalog> maps);

// Logs these warnings for the maps in force, once for each map. Any thread that holds no shard may
// call it.
void log_side_effects(const Server& server);

}  // namespace cobnut::store
