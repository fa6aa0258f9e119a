// Estimates the hit ratio at other cache sizes, for one limit (maxmemory, or the limit of a map).
// All threads share a Curve, and append the events of sampled keys to its buffer. The thread that
// completes a batch of events feeds it to the cache models, unless another thread is using them. So
// no command waits for the models. If the buffer is full, an event is dropped and counted.
//
// A hot key adds only its first few events to a batch. The later ones would change no model, and
// are dropped at the cost of one load.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/mutex.h"
#include "keyspace/curve/estimator.h"

namespace cobnut::curve {

class Curve {
 public:
  Curve(const Limit& limit, const Measurement& now) : limit_(limit), estimator_(limit, now) {}

  const Limit& limit() const { return limit_; }
  uint32_t rank_bound() const { return rank_bound_.load(std::memory_order_relaxed); }
  bool samples(Position position) const { return rank_of(position) < rank_bound(); }

  // -- calls from the shards
  void record(const SampleEvent& event);
  void flush(int db);
  void swap(int db_a, int db_b);

  // -- calls that are passed on to the Estimator
  // `budget_bytes` also has to cover this object and its buffers.
  void update(const Measurement& now, size_t budget_bytes);
  void reset_counts();
  CurveStats stats() const;

 private:
  static constexpr size_t kBatchEvents = 32, kBufferEventsMax = 1024;

  bool is_repetition(const SampleEvent& event);
  void play_buffer() NEEDS(models_mutex_);
  void publish_rank_bound() NEEDS(models_mutex_);

  const Limit limit_;
  std::atomic<uint32_t> rank_bound_{0};
  // Detects repeated events in the current batch. Each word holds a hash of a key and its state,
  // and a count of its events in the lowest bits.
  alignas(64) std::array<std::atomic<uint32_t>, 32> repetitions_{};

  alignas(64) mutable Mutex buffer_mutex_;  // lock it after models_mutex_ if both are needed
  // Never grows beyond its reserved capacity.
  std::vector<SampleEvent> buffer_ GUARDED_BY(buffer_mutex_);
  uint64_t lost_events_ GUARDED_BY(buffer_mutex_) = 0;

  mutable Mutex models_mutex_;
  std::vector<SampleEvent> batch_ GUARDED_BY(models_mutex_);
  Estimator estimator_ GUARDED_BY(models_mutex_);
  // One bit for each database that may have sampled keys. The last bit stands for database 63 and
  // above.
  uint64_t used_databases_ GUARDED_BY(models_mutex_) = 0;
};

}  // namespace cobnut::curve
