// What --check-config finds out about the store of one map.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "config/map_definition.h"

namespace cobnut::store {

struct StoreCheck {
  enum class Outcome : uint8_t { kGood, kUnavailable, kWrong } outcome;
  std::string cause;  // printable
  std::map<Bytes, std::vector<std::string>>
      report;  // by the tags of store_protocol/store_protocol.h

  std::span<const std::string> all(Bytes tag) const;
  std::string first(Bytes tag) const { return all(tag).empty() ? "" : all(tag).front(); }
};
StoreCheck check_store(const MapDefinition& map);

struct CheckedMap {
  const MapDefinition& map;
  StoreCheck check;
};

}  // namespace cobnut::store
