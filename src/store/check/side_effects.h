// Finds maps that can serve stale rows after the server's own writes. For example, deleting a
// customer cascades to its orders, and the map of orders has neither `follow` nor `ttl` to notice.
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
  std::shared_ptr<const TableCatalog> catalog;  // the table's schema facts, or nullptr if not read
};
// Returns a warning for each map whose keys a cascade or trigger can make stale, by the map's name.
std::map<std::string, std::string> side_effect_warnings(std::span<const MapAndCatalog> maps);

// Logs side_effect_warnings() for the server's current maps, once for each map. Any thread that
// holds no shard lock may call it.
void log_side_effects(const Server& server);

}  // namespace cobnut::store
