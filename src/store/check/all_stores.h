// The part of --check-config that asks the stores, and joins their answers.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "config/map_definition.h"

namespace cobnut::store {

struct StoresVerdict {
  std::vector<std::string> problems;  // one for each store that cannot work
  std::vector<std::string> absences;  // one for each store that is unavailable
  std::vector<std::string> warnings;
  std::string scripts;  // one for each database, which a comment names
};
StoresVerdict check_all_stores(std::span<const MapDefinition> maps, bool is_cluster);

}  // namespace cobnut::store
