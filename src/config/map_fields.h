// The fields of a map: one row for each. Configuration files, --map, MAP.SET and MAP.GET all use
// these rows. Pure, any thread.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "config/options.h"

namespace cobnut {

struct MapField {
  Bytes name;
  Bytes alias;  // Hazelcast's name for it, or empty
  // Reads a value as redis.conf writes it. False: the text is wrong, and the map is unchanged.
  bool (*read)(MapDefinition&, Bytes text);
  std::string (*text)(const MapDefinition&);  // which read() takes back
  Bytes allowed;                              // completes "must be ..."
  Bytes doc;                                  // one line
  bool guarded = false;        // MAP.SET changes it only where enable-protected-configs allows it
  bool secret = false;         // it may hold a password, so no reply or message shows it
  bool is_short_time = false;  // usually below a second, so a plain number is probably a mistake

  bool is_bool() const { return text({}) == "yes" || text({}) == "no"; }
};

std::span<const MapField> map_fields();
const MapField* find_map_field(Bytes name);  // in any case, also by its alias; nullptr: unknown

// The errors of these functions are sentences that name the field, but not the map.
Status check_map_name(Bytes name);
Status set_map_field(MapDefinition& map, Bytes field, Bytes text);

// Whether a text looks like the address of a database. Errors and logs do not repeat such a text.
bool may_hold_password(Bytes text);

// The fields that differ from their default, each followed by its value: "ttl", "5m".
std::vector<std::string> map_args(const MapDefinition& map);

const MapDefinition* find_map(const Options& options, Bytes name);  // nullptr: there is none
// The limit in bytes under these options. 0: the map has none, or its limit is a number of keys.
uint64_t map_bytes_max(const MapDefinition& map, const Options& options);
// Whether the AOF gets the map's keys. In a failover group it does, even without persistence.
bool is_logged(const MapDefinition& map, const Options& options);

// Whether the map fits the other options. The error names the map, and the option to change.
Status check_map(const MapDefinition& map, const Options& options);
// The same for all maps, and for their number.
Status check_maps(const Options& options);
// What is allowed, but may not do what the operator expects. Each is a sentence for the log.
// They include tier_warnings().
std::vector<std::string> map_warnings(const Options& options);
// The same for a change of the definitions, beside the warnings that `after` has by itself.
std::vector<std::string> map_change_warnings(std::span<const MapDefinition> before,
                                             std::span<const MapDefinition> after);
// The same for a text that set_map_field() has accepted; empty: there is none.
std::string map_field_warning(Bytes map_name, Bytes field, Bytes text);

}  // namespace cobnut
