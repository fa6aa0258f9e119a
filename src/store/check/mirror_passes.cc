#include "store/check/mirror_passes.h"

#include <algorithm>
#include <sstream>

#include "base/table_size.h"
#include "base/text.h"
#include "config/durations.h"

namespace cobnut::store {
namespace {

// Passes take at most half of the time, and each counts from its start. So just before a pass
// ends, the rows are as old as the previous pass, the pause and this pass together.
constexpr int64_t kPassesInMaxStale = 3;
// A fill takes about 19 us for a narrow row, of which the sample measures about 4.
constexpr int64_t kServerUsPerRow = 15;

int64_t in_whole_seconds(int64_t ms) { return (ms + 999) / 1000 * 1000; }

std::string way_in_words(Bytes method, const std::string& reason) {
  if (method == "follow") return "the change stream keeps the mirror right (follow)";
  if (method == "compare")
    return "the mirror is followed, and also compared again and again (compare), since " + reason;
  return "the mirror is read again and again (poll), since " + reason;
}

Bytes outcome_of_long_pass(Bytes method) {
  if (method == "follow") return "queries may fail after a reset";
  return method == "compare" ? "answers may be older than that" : "queries will fail";
}

}  // namespace

void judge_mirror_passes(const CheckedMap& checked, StoresVerdict& verdict) {
  const auto& [map, check] = checked;
  std::string method, reason;
  std::istringstream way(check.first(report_tag::kMirrorMethod));
  if (!(way >> method)) return;
  std::getline(way >> std::ws, reason);
  const std::string about = "map '" + printable(map.name) + "': ";
  verdict.notes.push_back(about + way_in_words(method, reason));

  int64_t pass_ms = 0, rows = 0;
  std::istringstream figures(check.first(report_tag::kMirrorPass) + " " +
                             check.first(report_tag::kTableSize));
  if (!(figures >> pass_ms >> rows)) return;
  pass_ms = std::max<int64_t>(pass_ms + rows * kServerUsPerRow / 1000, 1);
  const bool repeats = method != "follow";
  const int64_t needed_ms = pass_ms * (repeats ? kPassesInMaxStale : 1);
  const std::string pass = "a pass over its table takes about " +
                           duration_text(pass_ms < 10'000 ? pass_ms : in_whole_seconds(pass_ms));
  const std::string enough = duration_text(in_whole_seconds(needed_ms));
  verdict.notes.push_back(about + pass +
                          (repeats ? ", so a max-stale of " + enough + " or more holds" : ""));
  if (needed_ms <= map.store_tuning.max_stale_ms) return;
  verdict.warnings.push_back(about + pass + ", which is too long for its max-stale of " +
                             duration_text(map.store_tuning.max_stale_ms) + ", so " +
                             std::string(outcome_of_long_pass(method)) +
                             ": raise max-stale to at least " + enough);
}

}  // namespace cobnut::store
