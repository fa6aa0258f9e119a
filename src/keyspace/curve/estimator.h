// Turns the results of a Simulation into hit ratios. It chooses the size of the sample, lets old
// counts decay, and decides which points of the curve can be trusted.
//
// The hit ratio at the actual limit is measured. The models only estimate how many misses another
// size would add or save. So it does not matter whether a hot key is in the sample, because such a
// key is a hit at every size.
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
  bool is_in_keys = false;  // whether `amount` counts keys rather than bytes
  EvictionOrder order{};
  bool only_expiring = false;

  bool operator==(const Limit&) const = default;
};

// The counters of the real cache at one moment.
struct Measurement {
  uint64_t hits = 0, misses = 0;  // counted since the start or CONFIG RESETSTAT
  uint64_t keys = 0, bytes = 0;   // count and size of all keys that the curve covers
  uint64_t fixed_bytes = 0;  // overhead that counts against the limit, and would not grow with it
  uint64_t table_bytes = 0;  // overhead that counts against the limit, and grows with the keys
};

class Estimator {
 public:
  Estimator(const Limit& limit, const Measurement& now) : limit_(limit), last_(now) {}

  // Takes in a new measurement, and should be called often. The simulation may use up to
  // `budget_bytes` of memory.
  void update(const Measurement& now, size_t budget_bytes);
  void reset_counts();  // call it when the server's hit and miss counters were reset

  // Returns nullptr if the memory budget is too small for a simulation.
  Simulation* simulation() const { return simulation_.get(); }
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
  // Measured in the real cache, and decayed along with the models' misses.
  double reads_ = 0, misses_ = 0;
  bool counts_warm_up_ = true;  // whether the counts include the time when the models were empty
  std::array<bool, kCurvePoints> is_settled_{};
  double reads_in_period_ = 0;  // sampled reads since the models' growth was last checked
  std::array<size_t, kCurvePoints> keys_before_period_{};
};

}  // namespace cobnut::curve
