#include "net/metadata_watch.h"

#include <algorithm>

#include "base/log.h"

namespace cobnut {
namespace {

constexpr int64_t kMetadataCheckMs = 1000;
constexpr int64_t kLastsMs = 5000;    // tables shrink for some seconds after maxmemory was lowered
constexpr int64_t kWarnMs = 600'000;  // one warning in ten minutes

size_t metadata_bytes(const Server& server) {
  const size_t used = server.budget.used(), entries = server.sums.sizes().entry_bytes;
  return used - std::min(used, entries);  // they are published at different moments
}

}  // namespace

bool MetadataWatch::look(const Server& server, int64_t now_ms) {
  if (now_ms - looked_ms_ < kMetadataCheckMs) return false;
  const bool first = looked_ms_ == 0;
  looked_ms_ = now_ms;
  const Options& options = server.options.current();
  const double allowed = options.metadata_space_percentage;
  const bool watches = options.maxmemory > 0 && allowed > 0;
  const double percent = !watches ? 0
                                  : 100 * static_cast<double>(metadata_bytes(server)) /
                                        static_cast<double>(options.maxmemory);
  if (first || percent <= allowed) within_ms_ = now_ms;
  if (now_ms - within_ms_ < kLastsMs) return false;
  if (warned_ms_ != 0 && now_ms - warned_ms_ < kWarnMs) return false;
  warned_ms_ = now_ms;
  log::warning("memory",
               "tables, pools and timers take {:.1f} % of maxmemory, more than the {:.1f} % of "
               "metadata-space-percentage: there are very many small keys",
               percent, allowed);
  return true;
}

}  // namespace cobnut
