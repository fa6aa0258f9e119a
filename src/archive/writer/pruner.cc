#include "archive/writer/pruner.h"

#include <algorithm>
#include <cstdlib>

namespace cobnut::archive {

Pruner::~Pruner() {
  thread_.request_stop();
  bucket_->cancel();
  thread_.stop();
  health_.recover(Health::kPruning);
}

Status Pruner::start() {
  return thread_.start(
      "archive-pruner", [this] { run(); }, ThreadKind::kBackground);
}

Status Pruner::check_own_objects() const {
  const MutexLock lock(mutex_);
  return own_damage_.empty() ? Status(Ok{}) : Error{own_damage_};
}

// The passes are timed by Unix time, because archive-keep counts in it.
void Pruner::run() {
  constexpr int64_t kPassesPerKeep = 8;
  constexpr int64_t kLeastMs = 1000, kMostMs = 3'600'000, kRetryMostMs = 300'000;
  constexpr std::chrono::milliseconds kNap{250};
  int64_t last_pass_ms = 0;
  int64_t pause_most_ms = kMostMs;  // It drops after a failure, and doubles with each further one.
  for (; !thread_.is_stopping(); thread_.wait_for(kNap)) {
    const int64_t now_ms = wall_clock_ms();
    const int64_t keep_ms = schedule_.keep_ms.load();
    const int64_t pause_ms = std::clamp(keep_ms / kPassesPerKeep, kLeastMs, pause_most_ms);
    if (!live_.archived() || std::abs(now_ms - last_pass_ms) < pause_ms) continue;
    Result<Pruned> pruned = prune_once(now_ms, keep_ms);
    if (thread_.is_stopping()) return;
    last_pass_ms = now_ms;
    if (pruned.ok()) {
      pause_most_ms = kMostMs;
      report(*pruned);
    } else {
      const bool is_first_failure = pause_most_ms == kMostMs;
      pause_most_ms = is_first_failure ? kLeastMs : std::min(2 * pause_most_ms, kRetryMostMs);
      health_.fail(Health::kPruning, pruned.error());
    }
  }
}

// Each pass announces the shard again, in case somebody has deleted that object.
Result<Pruned> Pruner::prune_once(int64_t now_ms, int64_t keep_ms) {
  ShardBucket bucket(*bucket_, live_.shard());
  RETURN_IF_ERROR(bucket.announce());
  return prune(bucket, live_.name(), now_ms, keep_ms);
}

void Pruner::report(const Pruned& pruned) {
  health_.recover(Health::kPruning);
  if (!pruned.other_master.empty()) live_.note_other_master(pruned.other_master);
  const MutexLock lock(mutex_);
  own_damage_ = pruned.own_damage;
}

}  // namespace cobnut::archive
