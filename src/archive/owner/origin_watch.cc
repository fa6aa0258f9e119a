#include "archive/owner/origin_watch.h"

#include <algorithm>
#include <utility>

#include "archive/owner/owner_watch.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"

namespace cobnut::archive {

OriginWatch::OriginWatch(Server& server, Standing& standing, Origin origin,
                         const BucketPlace& place)
    : server_(server),
      standing_(standing),
      origin_(std::move(origin)),
      bucket_(open_bucket(place)) {}

OriginWatch::~OriginWatch() {
  thread_.request_stop();
  bucket_->cancel();
  thread_.stop();
}

Status OriginWatch::start() {
  return thread_.start(
      "archive-origin", [this] { run(); }, ThreadKind::kBackground);
}

// The histories that the data have begun since the restore are no signs of the original.
void OriginWatch::run() {
  constexpr int64_t kRetryMs = 3000;
  OwnerWatch watch(*bucket_, origin_.shard, Role::kGuest, {});
  bool has_told_wait = false, has_told_failure = false;
  while (!thread_.is_stopping()) {
    std::vector<std::string> own = lineage_of(server_);
    own.erase(std::ranges::find(own, origin_.history), own.end());
    Result<OwnerWatch::Verdict> verdict = watch.look(monotonic_clock_ms(), own);
    if (thread_.is_stopping()) return;
    if (verdict.ok() && *verdict != OwnerWatch::Verdict::kUnknown)
      return conclude(*verdict == OwnerWatch::Verdict::kAlive, watch.owner());
    if (verdict.ok() && !std::exchange(has_told_wait, true)) {
      log::info("archive", "these data are restored, and their original %s may still be alive",
                printable(watch.owner()).c_str());
    }
    if (!verdict.ok() && !std::exchange(has_told_failure, true)) {
      log::warning("archive",
                   "these data are restored, and %s cannot tell whether their original is alive: "
                   "%s. Send ARCHIVE AS COPY or ARCHIVE AS SUCCESSOR",
                   printable(origin_.url()).c_str(), printable(verdict.error()).c_str());
    }
    thread_.wait_for(std::chrono::milliseconds(verdict.ok() ? watch.pause_ms() : kRetryMs));
  }
}

void OriginWatch::conclude(bool is_alive, const std::string& owner) {
  const std::optional<Origin> present = standing_.origin();
  if (!present || present->is_copy) return;  // An operator has decided meanwhile.
  if (!is_alive) {
    log::info("archive", "the original of these restored data is gone, so this is its successor");
    return standing_.set_origin(std::nullopt);
  }
  log::warning("archive",
               "the original of these restored data, %s, is alive. So this server is a copy, and "
               "writes to no store. If it replaces the original, send ARCHIVE AS SUCCESSOR",
               printable(owner).c_str());
  Origin copy = origin_;
  copy.is_copy = true;
  standing_.set_origin(copy);
}

}  // namespace cobnut::archive
