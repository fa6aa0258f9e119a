#include "archive/writer/pruning_clock.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "archive/format/manifest_text.h"
#include "archive/format/times.h"
#include "base/clock.h"
#include "base/format.h"
#include "base/log.h"
#include "base/numbers.h"

namespace cobnut::archive {
namespace {

using Skip = PruningClock::Skip;

constexpr char kJumpsPrefix[] = "jumps/";

std::string name_of_jump(const Skip& jump) {
  return formatted("{}{}.{}", kJumpsPrefix, jump.from_ms, jump.to_ms);
}

// Only the exact form counts, since the object will be deleted (L7).
std::optional<Skip> parse_jump(Bytes name) {
  const Bytes times = name.substr(name.find('/') + 1);
  const size_t dot = times.find('.');
  const Skip jump{parse_int(times.substr(0, dot)).value_or(-1),
                  parse_int(times.substr(dot + 1)).value_or(-1), true};
  const bool is_ours = jump.from_ms >= 0 && jump.from_ms < jump.to_ms && name == name_of_jump(jump);
  return is_ours ? std::optional(jump) : std::nullopt;
}

Status save_jump(Bucket& bucket, const Skip& jump) {
  const std::string name = name_of_jump(jump);
  return bucket.put(name, ManifestText(name).finish());
}

// If the bucket refuses, the jump only delays pruning, and a later pass tries again.
void forget_jump(Bucket& bucket, const Skip& jump) {
  static_cast<void>(bucket.remove(name_of_jump(jump)));
}

// Adds the times before `now_ms` that lie between histories. A history ends where its child begins,
// because a clock that was once ahead leaves an end in the future.
void add_stops(const Catalog& catalog, int64_t now_ms, std::set<Skip>& skips) {
  std::map<std::string, int64_t> child_ms;
  for (const auto& [name, history] : catalog.histories)
    child_ms.try_emplace(history.parent, history.since_ms);
  std::set<std::pair<int64_t, int64_t>> spans;
  for (const auto& [name, history] : catalog.histories) {
    if (!history.is_readable || history.since_ms > now_ms) continue;
    const int64_t end_ms = child_ms.contains(name) ? child_ms[name] : INT64_MAX;
    spans.emplace(history.since_ms, std::min(history.until_ms, end_ms));
  }
  int64_t covered_ms = spans.empty() ? 0 : spans.begin()->first;
  for (const auto& [since_ms, until_ms] : spans) {
    if (since_ms - covered_ms > PruningClock::kSkipLeastMs) skips.insert({covered_ms, since_ms});
    covered_ms = std::max({covered_ms, since_ms, until_ms});
  }
}

// An abandoned history keeps its last base for ever. With no other base, its keep does not matter.
int64_t longest_keep_ms(const Catalog& catalog, int64_t keep_ms) {
  for (const auto& [name, history] : catalog.histories) {
    if (history.bases.size() > 1 || catalog.find(history.parent) != nullptr ||
        catalog.successor_of(history) != nullptr)
      keep_ms = std::max(keep_ms, history.keep_ms);
  }
  return keep_ms;
}

void log_skip(const Skip& skip) {
  const std::string from = utc_text(skip.from_ms), to = utc_text(skip.to_ms);
  constexpr char kEffect[] = "Pruning does not count that time, but ARCHIVE PRUNE does";
  if (skip.is_jump) {
    log::warning("archive", "the clock has jumped from {} to {}. {}", from, to, kEffect);
  } else {
    log::info("archive", "no master has archived from {} to {}, or the clock has jumped. {}", from,
              to, kEffect);
  }
}

}  // namespace

// If the machine was suspended between the two clocks, it reads them again.
PruningClock::Reading PruningClock::Reading::now() {
  for (;;) {
    const int64_t before_ms = boot_clock_ms(), unix_ms = wall_clock_ms();
    if (boot_clock_ms() - before_ms < kSkipLeastMs / 2) return {unix_ms, before_ms};
  }
}

bool PruningClock::observe(Reading reading) {
  constexpr size_t kUnsavedMax = 64;
  Skip jump{last_.unix_ms + (reading.boot_ms - last_.boot_ms), reading.unix_ms, true};
  last_ = reading;
  if (jump.to_ms - jump.from_ms <= kSkipLeastMs) return false;
  if (unsaved_.size() == kUnsavedMax) {  // One skip over all of them only delays pruning further.
    jump.from_ms = std::min(jump.from_ms, unsaved_.begin()->from_ms);
    unsaved_.clear();
  }
  unsaved_.insert(jump);
  return true;
}

// Saves the new jumps, and returns all. If the clock has been set back since a jump, only the part
// up to `now_ms` remains of it.
Result<std::set<Skip>> PruningClock::exchange_jumps(Bucket& bucket, int64_t now_ms) {
  for (const Skip& jump : unsaved_) RETURN_IF_ERROR(save_jump(bucket, jump));
  std::set<Skip> listed = unsaved_, jumps;
  RETURN_IF_ERROR(bucket.list(kJumpsPrefix, [&](Bytes name, uint64_t) {
    if (const std::optional<Skip> jump = parse_jump(name)) listed.insert(*jump);
  }));
  unsaved_.clear();
  for (const Skip& jump : listed) {
    const Skip rest{jump.from_ms, std::min(jump.to_ms, now_ms), true};
    if (rest.to_ms - rest.from_ms > kSkipLeastMs) {
      if (rest != jump) RETURN_IF_ERROR(save_jump(bucket, rest));
      jumps.insert(rest);
    }
    if (!jumps.contains(jump)) forget_jump(bucket, jump);
  }
  return jumps;
}

// A skip protects nothing once archive-keep has passed after it, since all earlier points have
// expired by then.
Result<int64_t> PruningClock::trusted_ms(Bucket& bucket, const Retention& retention) {
  Result<std::set<Skip>> found = exchange_jumps(bucket, retention.now_ms);
  RETURN_IF_ERROR(found);
  Result<Catalog> catalog = Catalog::read(bucket);
  RETURN_IF_ERROR(catalog);
  add_stops(*catalog, retention.now_ms, *found);
  std::vector<Skip> skips(found->begin(), found->end());
  std::ranges::sort(skips, std::ranges::greater(), &Skip::to_ms);

  const int64_t keep_ms = longest_keep_ms(*catalog, retention.keep_ms);
  int64_t skipped_ms = 0, reached_ms = retention.now_ms;  // Skips may overlap.
  for (const Skip& skip : skips) {
    const int64_t to_ms = std::min(skip.to_ms, reached_ms);
    if (retention.is_forced || retention.now_ms - to_ms - skipped_ms > keep_ms) {
      if (skip.is_jump) forget_jump(bucket, skip);
      continue;
    }
    if (skip.to_ms > logged_ms_) log_skip(skip);
    reached_ms = std::min(skip.from_ms, reached_ms);
    skipped_ms += to_ms - reached_ms;
  }
  if (!skips.empty()) logged_ms_ = std::max(logged_ms_, skips.front().to_ms);
  return retention.now_ms - skipped_ms;
}

}  // namespace cobnut::archive
