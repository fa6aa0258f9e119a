#include "archive/writer/pruner.h"

#include <algorithm>
#include <cstdlib>

#include "base/backoff.h"
#include "base/stable_hash.h"

namespace cobnut::archive {
namespace {

struct DamagedPiece {
  PieceId id;
  std::string problem;
};

// The pruner reads each piece once in each archive-keep, so that damage is found while the server
// still has the bytes. A piece has a fixed place in that cycle, which its name gives. So the work
// is spread evenly, and needs no state that a restart would lose.
bool has_turn(const PieceId& id, int64_t from_ms, int64_t to_ms, int64_t cycle_ms) {
  const auto cycle = static_cast<uint64_t>(cycle_ms);
  const uint64_t place = murmur64(id.name(), 0) % cycle;
  const uint64_t since_turn_ms = (static_cast<uint64_t>(to_ms) + cycle - place) % cycle;
  return static_cast<int64_t>(since_turn_ms) < to_ms - from_ms;
}

// Reads the pieces whose turn comes after `from_ms` and up to `to_ms`, which are Unix times.
Result<std::vector<DamagedPiece>> scrub(Bucket& bucket, const PieceSet& pieces, int64_t from_ms,
                                        int64_t to_ms, int64_t cycle_ms) {
  std::vector<DamagedPiece> damaged;
  std::string buffer;
  for (const auto& [first, end] : pieces.ranges()) {
    for (PieceId id = first; id.number < end; id.number++) {
      if (!has_turn(id, from_ms, to_ms, cycle_ms)) continue;
      auto object = bucket.get(id.name());
      RETURN_IF_ERROR(object);
      if (!*object) continue;  // Another master has pruned it.
      Result<Piece> piece = decode_piece(id, **object, buffer);
      if (!piece.ok()) damaged.push_back({id, piece.error()});
    }
  }
  return damaged;
}

}  // namespace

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
  constexpr int64_t kLeastMs = 1000, kMostMs = 3'600'000;
  constexpr std::chrono::milliseconds kNap{250};
  int64_t last_pass_ms = 0;
  Backoff retry_ms(kLeastMs, 300'000);  // It shortens the pause after a failure.
  for (; !thread_.is_stopping(); thread_.wait_for(kNap)) {
    // The order is read first, so that it applies to the clock and the keep that the operator saw.
    const bool is_restorable = live_.archived().has_value();
    const bool is_forced = is_restorable && schedule_.forces_pruning.exchange(false);
    const PruningClock::Reading reading = PruningClock::Reading::now();
    if (clock_.observe(reading)) last_pass_ms = 0;
    const int64_t now_ms = reading.unix_ms;
    const int64_t keep_ms = schedule_.keep_ms.load();
    const int64_t pause_most_ms = retry_ms.pause() > 0 ? retry_ms.pause() : kMostMs;
    const int64_t pause_ms = std::clamp(keep_ms / kPassesPerKeep, kLeastMs, pause_most_ms);
    if (!is_restorable) continue;
    if (!is_forced && std::abs(now_ms - last_pass_ms) < pause_ms) continue;
    // After a start or a jump of the clock, a pass verifies no more pieces than usual.
    scrubbed_ms_ = std::clamp(scrubbed_ms_, now_ms - 2 * pause_ms, now_ms);
    const Status passed = pass({now_ms, keep_ms, is_forced});
    if (thread_.is_stopping()) return;
    last_pass_ms = now_ms;
    if (passed.ok()) {
      retry_ms.reset();
      health_.recover(Health::kPruning);
    } else {
      retry_ms.grow();
      health_.fail(Health::kPruning, passed.error());
    }
  }
}

// Each pass announces the shard again, in case somebody has deleted that object.
Status Pruner::pass(const Retention& retention) {
  ShardBucket bucket(*bucket_, live_.shard());
  RETURN_IF_ERROR(bucket.announce());
  Result<int64_t> trusted_ms = clock_.trusted_ms(bucket, retention);
  RETURN_IF_ERROR(trusted_ms);
  Retention trusted = retention;
  trusted.now_ms = *trusted_ms;
  Result<Pruned> pruned = prune(bucket, live_.name(), trusted);
  RETURN_IF_ERROR(pruned);
  if (!pruned->other_master.empty()) live_.note_other_master(pruned->other_master);
  if (!pruned->own_damage.empty()) {
    note_own_damage(pruned->own_damage);
    return Ok{};
  }
  health_.timeline.note_catalog(std::move(pruned->catalog));
  auto damaged = scrub(bucket, pruned->complete, scrubbed_ms_, retention.now_ms, retention.keep_ms);
  RETURN_IF_ERROR(damaged);
  scrubbed_ms_ = retention.now_ms;
  for (const DamagedPiece& piece : *damaged) {
    health_.note_damage(piece.id, piece.problem);
    if (pruned->of_newest_point.contains(piece.id)) note_own_damage(piece.problem);
  }
  return pruned->refusal.empty() ? Status(Ok{}) : Error{pruned->refusal};
}

void Pruner::note_own_damage(const std::string& problem) {
  const MutexLock lock(mutex_);
  own_damage_ = problem;
}

}  // namespace cobnut::archive
