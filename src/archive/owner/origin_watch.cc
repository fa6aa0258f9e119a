#include "archive/owner/origin_watch.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "server_state/server.h"
#include "server_state/stores.h"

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

// Polls the archive to learn whether the server whose data were restored here still uploads to it.
// This server's own uploads since the restore (`own`) are ignored.
void OriginWatch::run() {
  constexpr int64_t kRetryMs = 3000;
  OwnerWatch watch(*bucket_, origin_.shard, Role::kGuest, {});
  while (!thread_.is_stopping()) {
    std::vector<std::string> own = lineage_of(server_);
    own.erase(std::ranges::find(own, origin_.history), own.end());
    Result<Verdict> verdict = watch.look(monotonic_clock_ms(), own);
    if (thread_.is_stopping() || !standing_.watched()) return;
    const bool is_alive = verdict.ok() && *verdict == Verdict::kAlive;
    const bool has_succeeded = !standing_.origin();
    if (is_alive && (!has_succeeded || is_locked_out(server_))) return become_copy(watch.owner());
    if (has_succeeded || (verdict.ok() && *verdict == Verdict::kGone)) {
      succeed(has_succeeded);
    } else {
      tell_wait(verdict, watch.owner());
    }
    thread_.wait_for(std::chrono::milliseconds(verdict.ok() ? watch.pause_ms() : kRetryMs));
  }
}

void OriginWatch::tell_wait(const Result<Verdict>& verdict, const std::string& owner) {
  if (verdict.ok() && !std::exchange(has_told_wait_, true)) {
    log::info("archive", "these data are restored, and their original {} may still be alive",
              printable(owner));
  }
  if (!verdict.ok() && !std::exchange(has_told_failure_, true)) {
    log::warning("archive",
                 "these data are restored, and {} cannot tell whether their original is alive: {}. "
                 "Send ARCHIVE AS COPY or ARCHIVE AS SUCCESSOR",
                 printable(origin_.url()), printable(verdict.error()));
  }
}

void OriginWatch::succeed(bool has_succeeded) {
  if (!has_succeeded && !std::exchange(has_told_succession_, true))
    log::info("archive", "the original of these restored data is gone, so this is its successor");
  if (server_.stores.lacks_a_name()) {
    standing_.set_silent_owner(origin_);
  } else {
    standing_.set_origin(std::nullopt);
  }
}

void OriginWatch::become_copy(const std::string& owner) {
  log::warning("archive",
               "the original of these data, {}, is alive. So this server is a copy, and writes to "
               "no store. If it replaces the original, send ARCHIVE AS SUCCESSOR",
               printable(owner));
  Origin copy = origin_;
  copy.is_copy = true;
  standing_.set_origin(copy);
}

}  // namespace cobnut::archive
