#include "store/check/mirror_memory.h"

#include <sstream>

#include "base/table_size.h"
#include "base/text.h"
#include "config/map_fields.h"
#include "metrics/metric_table.h"

namespace cobnut::store {
namespace {

// The names of fields are left out, since hashes share them. This gave 28.6 MiB for 300,000 narrow
// rows with a used_memory of 27.4, and 20.7 MiB for 3,000 rows of embeddings with one of 21.2.
uint64_t memory_of_rows(const MapDefinition& map, uint64_t rows, uint64_t text_bytes) {
  constexpr uint64_t kKeyOverheadBytes = 24;  // the headers, and a place in the key table
  constexpr uint64_t kRoundingPercent = 6;    // blocks have fixed sizes
  const size_t prefix_bytes = map.store.strips_prefix ? prefix_of_map(map.name).size() : 0;
  return (text_bytes + rows * (kKeyOverheadBytes + prefix_bytes)) * (100 + kRoundingPercent) / 100;
}

// The tier takes only values, so a limit of keys holds with it too.
bool exceeds_max_size(const MapDefinition& map, const Options& options, uint64_t rows,
                      uint64_t bytes) {
  if (map.max_size.amount == 0) return false;
  if (map.max_size.unit == MapSize::Unit::kKeys) return rows > map.max_size.amount;
  return !map.tier && bytes > map_bytes_max(map, options);
}

}  // namespace

void estimate_mirrors(std::span<const CheckedMap> maps, const Options& options,
                      StoresVerdict& verdict) {
  // A configuration does not have the number of masters.
  const char* const outcome = options.cluster_enabled
                                  ? ", so queries will fail unless enough masters share the rows"
                                  : ", so queries will fail";
  uint64_t resident_bytes = 0;
  for (const auto& [map, check] : maps) {
    uint64_t rows = 0, text_bytes = 0;
    std::istringstream words(check.first(report_tag::kTableSize));
    if (!(words >> rows >> text_bytes)) continue;
    const uint64_t bytes = memory_of_rows(map, rows, text_bytes);
    const std::string about = "map '" + printable(map.name) + "': ";
    verdict.notes.push_back(about + "about " + std::to_string(rows) + " rows need " +
                            human_bytes(bytes) + " of memory, and indexes come on top");
    if (exceeds_max_size(map, options, rows, bytes))
      verdict.warnings.push_back(about + "its table exceeds max-size" + outcome);
    if (!map.tier) resident_bytes += bytes;
  }
  if (options.maxmemory == 0 || resident_bytes <= options.maxmemory / 10 * 9) return;
  verdict.warnings.push_back("mirrors need " + human_bytes(resident_bytes) +
                             ", but may take only nine tenths of maxmemory" + outcome +
                             ": raise maxmemory, or set tier = true");
}

}  // namespace cobnut::store
