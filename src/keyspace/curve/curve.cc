#include "keyspace/curve/curve.h"

#include <algorithm>
#include <bit>

namespace cobnut::curve {
namespace {

constexpr int kOtherDatabases = 63;
uint64_t database_bit(int db) { return uint64_t{1} << std::min(db, kOtherDatabases); }

}  // namespace

// Two threads may lose a count here, which only lets one more event through.
bool Curve::is_repetition(const SampleEvent& event) {
  constexpr uint32_t kCountMax = 7;
  const uint64_t state = static_cast<uint64_t>(event.weight.get()) << 18 | uint64_t{event.db} << 2 |
                         (event.ttl_ms ? 2U : 0U) |
                         (event.kind == SampleEvent::Kind::kDelete ? 1U : 0U);
  const auto hash = static_cast<uint32_t>((event.position ^ state) * 0x9e3779b97f4a7c15 >> 32);
  std::atomic<uint32_t>& word = repetitions_[(event.position >> 32) % repetitions_.size()];
  const uint32_t seen = word.load(std::memory_order_relaxed), full = hash | kCountMax;
  if (seen == full) return true;
  word.store((seen | kCountMax) == full ? seen + 1 : full - kCountMax, std::memory_order_relaxed);
  return false;
}

void Curve::record(const SampleEvent& event) {
  if (is_repetition(event)) return;
  {
    const MutexLock lock(buffer_mutex_, MutexLock::Spinning{});
    if (buffer_.size() < buffer_.capacity()) {
      buffer_.push_back(event);
    } else {
      lost_events_++;
    }
    if (buffer_.size() < std::min(kBatchEvents, buffer_.capacity() / 2)) return;
  }
  if (!models_mutex_.try_lock()) return;
  play_buffer();
  models_mutex_.unlock();
}

void Curve::play_buffer() {
  {
    const MutexLock lock(buffer_mutex_, MutexLock::Spinning{});
    batch_.swap(buffer_);
  }
  for (std::atomic<uint32_t>& word : repetitions_) word.store(0, std::memory_order_relaxed);
  if (Simulation* const simulation = estimator_.simulation()) {
    for (const SampleEvent& event : batch_) {
      used_databases_ |= database_bit(event.db);
      simulation->play(event);
    }
  }
  batch_.clear();
  publish_rank_bound();
}

void Curve::publish_rank_bound() {
  const Simulation* const simulation = estimator_.simulation();
  const uint32_t bound = simulation != nullptr ? simulation->rank_bound() : 0;
  if (bound != rank_bound()) rank_bound_.store(bound, std::memory_order_relaxed);
}

// FLUSHALL comes here for each database, and most are empty.
void Curve::flush(int db) {
  const MutexLock lock(models_mutex_);
  play_buffer();
  if ((used_databases_ & database_bit(db)) == 0) return;
  if (db < kOtherDatabases) used_databases_ &= ~database_bit(db);
  if (Simulation* const simulation = estimator_.simulation()) simulation->flush(db);
}

void Curve::swap(int db_a, int db_b) {
  const MutexLock lock(models_mutex_);
  play_buffer();
  used_databases_ |= database_bit(db_a) | database_bit(db_b);
  if (Simulation* const simulation = estimator_.simulation()) simulation->swap(db_a, db_b);
}

// The two buffers get up to a twelfth of the budget.
void Curve::update(const Measurement& now, size_t budget_bytes) {
  const size_t events =
      std::min(std::bit_floor(budget_bytes / 24 / sizeof(SampleEvent)), kBufferEventsMax);
  const size_t own_bytes = sizeof(*this) + 2 * events * sizeof(SampleEvent);
  const MutexLock lock(models_mutex_);
  play_buffer();
  while (batch_.capacity() != events) {  // The buffers change places, so each has its turn.
    batch_ = std::vector<SampleEvent>(events);
    batch_.clear();
    play_buffer();
  }
  estimator_.update(now, budget_bytes - std::min(budget_bytes, own_bytes));
  publish_rank_bound();
}

void Curve::reset_counts() {
  const MutexLock lock(models_mutex_);
  play_buffer();
  estimator_.reset_counts();
  const MutexLock buffer_lock(buffer_mutex_);
  lost_events_ = 0;
}

CurveStats Curve::stats() const {
  const MutexLock lock(models_mutex_);
  CurveStats stats{.limits_keys = limit_.is_in_keys,
                   .points = estimator_.points(),
                   .overhead_bytes = sizeof(*this) + 2 * batch_.capacity() * sizeof(SampleEvent)};
  if (const Simulation* simulation = estimator_.simulation())
    stats.overhead_bytes += simulation->memory_bytes();
  const MutexLock buffer_lock(buffer_mutex_);
  stats.lost_events = lost_events_;
  return stats;
}

}  // namespace cobnut::curve
