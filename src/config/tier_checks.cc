#include "config/tier_checks.h"

#include "base/text.h"
#include "config/map_fields.h"

namespace cobnut {
namespace {

// With fewer, the segments that the collector keeps free would be too large a share.
constexpr uint64_t kTierSegmentsMin = 128;
constexpr uint64_t kTierBytesMax = uint64_t{16} << 40;  // what a stub can address

std::string tier_size_text(uint64_t bytes) {
  return bytes >= 1 << 30 ? std::to_string(bytes >> 30) + "gb" : std::to_string(bytes >> 20) + "mb";
}

}  // namespace

std::optional<TierProblem> tier_problem(const Options& options) {
  if (options.tier_dir.empty()) {
    constexpr char kNeedsDir[] = "needs tier-dir, a directory on a local SSD";
    if (options.tier_size > 0) return TierProblem{"tier-size", kNeedsDir};
    if (options.tier_debug != "no") return TierProblem{"tier-debug", kNeedsDir};
    return std::nullopt;
  }
  if (options.tier_size == 0) return TierProblem{"tier-dir", "needs tier-size, such as 100gb"};
  const uint64_t least = kTierSegmentsMin * options.tier_segment_size;
  if (options.tier_size >= least && options.tier_size <= kTierBytesMax) return std::nullopt;
  return TierProblem{"tier-size", "must be from " + tier_size_text(least) + " to " +
                                      tier_size_text(kTierBytesMax)};
}

std::vector<std::string> tier_warnings(const Options& options) {
  std::vector<std::string> warnings;
  if (options.tier_dir.empty()) return warnings;
  if (!options.save.empty()) {
    warnings.emplace_back(
        "each save point reads all cold values from the tier, and writes them to dir: set save "
        "\"\", and appendonly yes if a restart must keep the keys");
  }
  if (options.repl_backlog_disk_limit < options.tier_size / 10) {
    warnings.emplace_back(
        "repl-backlog-disk-limit is below a tenth of tier-size, so the backlog may overflow before "
        "a full sync ends: raise it if this server has replicas");
  }
  for (const MapDefinition& map : options.maps) {
    if (!map.tier || options.maxmemory > 0 || map_bytes_max(map, options) > 0) continue;
    warnings.push_back("map '" + printable(map.name) +
                       "': tier has no effect without a memory limit: set maxmemory, or a max-size "
                       "in bytes");
  }
  return warnings;
}

}  // namespace cobnut
