// Learns the dictionaries of one map. All shards share it: they offer it values, and report how
// well new values shrink.
//
//   sampling --the sample is full--> due --train()--> watching --values shrink less--> sampling
//
// A map whose values do not shrink is *incompressible*. Shards then offer only one value in
// kTriedOneIn, for a small sample. If that sample shrinks, the map takes a full one.
//
// Any thread. Cost: a sample takes at most 2 MiB. A shard takes the mutex for each value of a
// sample, and otherwise once in many values.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "compression/dictionary.h"

namespace cobnut::compression {

// Some values, and what became of them. A value that stays plain counts with its plain size.
struct Tally {
  uint64_t values = 0, plain_bytes = 0, stored_bytes = 0;

  void add(const Tally& other) {
    values += other.values;
    plain_bytes += other.plain_bytes;
    stored_bytes += other.stored_bytes;
  }
  double share() const {  // 1: nothing was saved
    return static_cast<double>(stored_bytes) / static_cast<double>(plain_bytes);
  }
};

// What a shard goes by, until Trainer::generation() changes.
struct Model {
  uint64_t generation = 0;
  DictionaryPointer dictionary;  // for new values; nullptr: there is none yet
  double share = 1;              // the compressed size of its sample, divided by the plain size
  std::vector<uint64_t> kept;    // the serials of the dictionaries that values may stay with

  bool keeps(const Dictionary& other) const;
  bool is_much_worse(double other_share) const;
};

class Trainer {
 public:
  static constexpr size_t kDictionariesMax = 4;
  static constexpr uint32_t kTriedOneIn = 100;

  explicit Trainer(uint8_t map) : map_(map) {}
  void set_sample_values(size_t values);  // the option compression-sample

  // -- for shards
  uint64_t generation() const { return generation_.load(std::memory_order_relaxed); }
  Model model() const;
  bool is_incompressible() const { return is_incompressible_.load(std::memory_order_relaxed); }
  bool wants_values() const { return phase_.load(std::memory_order_relaxed) == Phase::kSampling; }
  void offer(Bytes text);
  // New values that were compressed by the model of this generation. `keys`: about so many are in
  // the map.
  void report(uint64_t generation, const Tally& tally, uint64_t keys);

  // -- for threads that may wait
  bool is_due() const { return phase_.load(std::memory_order_relaxed) == Phase::kDue; }
  // Uses up the sample if that is due. If another thread is at it, this one waits for the result.
  void train();
  size_t sample_bytes() const;

 private:
  enum class Phase : uint8_t { kSampling, kDue, kWatching };
  struct Trained {
    DictionaryPointer dictionary;  // nullptr: the old one stays
    double share = 1;
  };

  Trained train_on(std::vector<std::string> sample, const DictionaryPointer& old) const;
  void adopt(Trained trained) NEEDS(mutex_);
  void give_up() NEEDS(mutex_);
  bool has_room_for_dictionary() NEEDS(mutex_);

  const uint8_t map_;
  Mutex training_;  // taken before mutex_
  mutable Mutex mutex_;
  // These three change under the mutex.
  std::atomic<Phase> phase_{Phase::kSampling};
  std::atomic<bool> is_incompressible_{false};
  std::atomic<uint64_t> generation_{0};

  size_t sample_values_ GUARDED_BY(mutex_) = 1;
  std::vector<std::string> sample_ GUARDED_BY(mutex_);
  // Totals of the sampled values. Here stored_bytes counts the bytes that the sample has kept.
  Tally sampled_ GUARDED_BY(mutex_);
  Model model_ GUARDED_BY(mutex_);
  std::vector<std::weak_ptr<const Dictionary>> living_ GUARDED_BY(mutex_);  // the oldest first
  Tally window_ GUARDED_BY(mutex_);
  // Tally::share() of the window that triggered the current sample.
  double alarming_share_ GUARDED_BY(mutex_) = 0;
  uint64_t values_since_training_ GUARDED_BY(mutex_) = 0;
  // Consecutive failed trainings. Each doubles the size of the next small sample.
  uint32_t failures_ GUARDED_BY(mutex_) = 0;
};

}  // namespace cobnut::compression
