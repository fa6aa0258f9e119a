// Turns a simulation into hit ratios. It chooses the size of the sample, lets old counts fade, and
// knows which points can be trusted.
//
// The point at the limit is measured. The models only tell how many misses another size adds or
// saves. So it does not matter whether a hot key is in the sample: it fares the same at all sizes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "keyspace/curve/simulation.h"

namespace cobnut {
enum class EvictionOrder : uint8_t;
}

namespace cobnut::curve {

struct Limit {
  uint64_t amount = 0;
  bool is_in_keys = false;  // else in bytes
  EvictionOrder order{};
  bool only_expiring = false;

  bool operator==(const Limit&) const = default;
};

// The real cache at one moment.
struct Measurement {
  uint64_t hits = 0, misses = 0;  // since the start or CONFIG RESETSTAT
  uint64_t keys = 0, bytes = 0;   // of the keys that the models stand for
  uint64_t fixed_bytes = 0;       // They count against the limit, and would not grow with it.
  uint64_t table_bytes = 0;       // They count too, and grow with the keys.
};

class Estimator {
 public:
  Estimator(const Limit& limit, const Measurement& now) : limit_(limit), last_(now) {}

  // To be called often. The simulation may take `budget_bytes`.
  void update(const Measurement& now, size_t budget_bytes);
  void reset_counts();  // The real counters are at 0 again.

  Simulation* simulation() const { return simulation_.get(); }  // nullptr: too small a budget
  std::array<CurvePoint, kCurvePoints> points() const;

 private:
  double room_at(size_t point) const;
  double weight() const;
  bool knows_sizes() const { return weight() > room_at(kMeasuredPoint) / 8; }
  double keys_at_limit() const;
  double wanted_rate(size_t slots) const;
  void fit_simulation(size_t budget_bytes);
  void look_for_settled_models(double sampled_reads);
  void fade(double factor);
  double model_misses(size_t point) const;
  std::optional<double> hit_ratio(size_t point) const;

  const Limit limit_;
  Measurement last_;
  std::unique_ptr<Simulation> simulation_;
  double planned_rate_ = 1;
  double reads_ = 0, misses_ = 0;  // They are measured, and fade with the misses of the models.
  bool counts_warm_up_ = true;     // The counts go back to when the models were empty.
  std::array<bool, kCurvePoints> is_settled_{};
  double reads_in_period_ = 0;  // of sampled keys
  std::array<size_t, kCurvePoints> keys_before_period_{};
};

}  // namespace cobnut::curve
