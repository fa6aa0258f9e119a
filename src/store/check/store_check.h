// Tests one map's backing store (such as a SQL database) and its settings, for --check-config.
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
  std::string cause;  // why the outcome is not kGood, in printable characters
  // The output lines of `cobnut-store --report`, grouped by their leading tag (see report_tag).
  std::map<Bytes, std::vector<std::string>> report;

  std::span<const std::string> all(Bytes tag) const;
  std::string first(Bytes tag) const { return all(tag).empty() ? "" : all(tag).front(); }
};
StoreCheck check_store(const MapDefinition& map);

struct CheckedMap {
  const MapDefinition& map;
  StoreCheck check;
};

}  // namespace cobnut::store
