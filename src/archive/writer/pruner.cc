#include "archive/writer/pruner.h"

#include <algorithm>
#include <cstdlib>

#include "archive/writer/pruning.h"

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

// It goes by Unix time, as archive-keep does.
void Pruner::run() {
  constexpr int64_t kPassesPerKeep = 8, kLeastMs = 1000, kMostMs = 3'600'000;
  constexpr std::chrono::milliseconds kNap{250};
  ShardBucket bucket(*bucket_, live_.shard());
  int64_t last_ms = 0, retry_ms = kMostMs;
  for (; !thread_.is_stopping(); thread_.wait_for(kNap)) {
    const int64_t now_ms = wall_clock_ms(), keep_ms = schedule_.keep_ms.load();
    const int64_t pause_ms = std::clamp(keep_ms / kPassesPerKeep, kLeastMs, retry_ms);
    if (!live_.archived() || std::abs(now_ms - last_ms) < pause_ms) continue;
    const Status announced = bucket.announce();
    Result<Pruned> pruned =
        announced.ok() ? prune(bucket, live_.name(), now_ms, keep_ms) : Error{announced.error()};
    if (thread_.is_stopping()) return;
    last_ms = now_ms;
    if (!pruned.ok()) {
      constexpr int64_t kRetryMostMs = 300'000;
      retry_ms = retry_ms == kMostMs ? kLeastMs : std::min(2 * retry_ms, kRetryMostMs);
      health_.fail(Health::kPruning, pruned.error());
      continue;
    }
    retry_ms = kMostMs;
    health_.recover(Health::kPruning);
    if (!pruned->other_master.empty()) live_.note_other_master(pruned->other_master);
    const MutexLock lock(mutex_);
    own_damage_ = pruned->own_damage;
  }
}

}  // namespace cobnut::archive
