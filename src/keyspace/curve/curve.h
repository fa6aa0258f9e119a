// The curve of one limit, as all threads share it. A thread appends its events to a buffer. The one
// that completes a batch plays it, unless another thread is at the models. So no command waits for
// them. An event that finds the buffer full is lost, and counted.
//
// A hot key adds only its first few events to a batch. The later ones would change no model, and
// are dropped after one load.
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

  // -- for shards
  void record(const SampleEvent& event);
  void flush(int db);
  void swap(int db_a, int db_b);

  // -- as in Estimator. The budget includes this object and its buffers.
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
  // The keys of this batch: a hash of the key and its state, and in the lowest bits a count.
  alignas(64) std::array<std::atomic<uint32_t>, 32> repetitions_{};

  alignas(64) mutable Mutex buffer_mutex_;                     // It is taken after models_mutex_.
  std::vector<SampleEvent> buffer_ GUARDED_BY(buffer_mutex_);  // It never outgrows its capacity.
  uint64_t lost_events_ GUARDED_BY(buffer_mutex_) = 0;

  mutable Mutex models_mutex_;
  std::vector<SampleEvent> batch_ GUARDED_BY(models_mutex_);
  Estimator estimator_ GUARDED_BY(models_mutex_);
  uint64_t used_databases_ GUARDED_BY(models_mutex_) = 0;  // The last bit stands for all others.
};

}  // namespace cobnut::curve
