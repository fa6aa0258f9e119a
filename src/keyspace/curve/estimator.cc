#include "keyspace/curve/estimator.h"

#include <algorithm>
#include <cmath>

#include "keyspace/eviction/duel.h"
#include "keyspace/eviction/eviction.h"

namespace cobnut::curve {
namespace {

double real(uint64_t number) { return static_cast<double>(number); }
uint64_t whole(double number) { return static_cast<uint64_t>(std::min(number, 0x1p62)); }

// Without eviction all keys are pinned, so any rule will do.
std::span<const Rule> rules_of(EvictionOrder order) {
  static constexpr Rule kByUse[] = {Rule::kRecency, Rule::kProbation};
  static constexpr Rule kByWrite[] = {Rule::kLastWrite};
  static constexpr Rule kByDeadline[] = {Rule::kDeadline};
  static constexpr Rule kByChance[] = {Rule::kRandom};
  if (order == EvictionOrder::kLru || order == EvictionOrder::kLfu) return kByUse;
  if (order == EvictionOrder::kLrm) return kByWrite;
  return order == EvictionOrder::kTtl ? kByDeadline : kByChance;
}

}  // namespace

void Estimator::update(const Measurement& now, size_t budget_bytes) {
  constexpr double kHalfLifeReads = 32768;  // counts only reads of sampled keys
  const double misses = real(now.misses - std::min(now.misses, last_.misses));
  const double reads = misses + real(now.hits - std::min(now.hits, last_.hits));
  last_ = now;
  reads_ += reads;
  misses_ += misses;
  const double sampled_reads =
      reads * (simulation_ ? simulation_->rate() : wanted_rate(Simulation::kSlotsMin));
  fade(std::exp2(-std::min(sampled_reads / kHalfLifeReads, 8.0)));
  if (simulation_) look_for_settled_models(sampled_reads);
  fit_simulation(budget_bytes);
  // With few keys and much traffic, the loops would spend too long in the models, so the rate is
  // lowered. Updates come ten times a second.
  constexpr double kBusyReads = 10'000, kKeysWhenBusy = 400;
  if (simulation_ && sampled_reads > kBusyReads) {
    const double rate = simulation_->rate() * 0.75;
    if (rate * keys_at_limit() >= kKeysWhenBusy) simulation_->lower_rate(rate);
  }
}

void Estimator::reset_counts() {
  last_.hits = last_.misses = 0;
  counts_warm_up_ = false;
  fade(0);
}

void Estimator::fade(double factor) {
  reads_ *= factor;
  misses_ *= factor;
  if (simulation_) simulation_->fade(factor);
}

// ---- the size of the sample

double Estimator::weight() const { return real(limit_.is_in_keys ? last_.keys : last_.bytes); }

// A nearly empty cache does not show which share the tables would take.
double Estimator::room_at(size_t point) const {
  const double amount = real(limit_.amount) * kCurveFactors[point];
  const double tables = real(last_.table_bytes) / std::max(weight(), real(limit_.amount) / 8);
  return std::max(amount - real(last_.fixed_bytes), 0.0) / (1 + tables);
}

// The rate can only fall, so the first few keys count as large.
double Estimator::keys_at_limit() const {
  constexpr double kAssumedBytes = 64 << 10;
  if (limit_.is_in_keys) return real(limit_.amount);
  return std::max(room_at(kMeasuredPoint) * real(last_.keys + 1) / (weight() + kAssumedBytes), 1.0);
}

// More than kKeysEnough are sampled only where they cost next to no time.
double Estimator::wanted_rate(size_t slots) const {
  constexpr double kKeysEnough = 1500, kCheapRate = 1.0 / 256, kRateMax = 0.5;
  const double keys = keys_at_limit();
  return std::min({std::max(kKeysEnough / keys, kCheapRate),
                   real(slots) / kCurveFactors.back() / keys, kRateMax});
}

// A larger sample has to begin anew, since nothing is known of the keys that it adds. A sixth of
// the budget is left for the allocator's rounding, and for a budget that follows the size of keys.
void Estimator::fit_simulation(size_t budget_bytes) {
  const std::span<const Rule> rules = rules_of(limit_.order);
  const size_t slots = Simulation::slots_within(budget_bytes / 6 * 5, rules.size());
  if (simulation_) {
    if (simulation_->memory_bytes() > budget_bytes ||
        (knows_sizes() && wanted_rate(slots) > 2 * planned_rate_))
      simulation_.reset();
  }
  if (!simulation_) {
    if (slots == 0) return;
    simulation_ = std::make_unique<Simulation>(rules, slots);
    planned_rate_ = 1;
    reads_ = misses_ = reads_in_period_ = 0;
    counts_warm_up_ = true;
    is_settled_ = {};
    keys_before_period_ = {};
  }
  if (const double rate = wanted_rate(simulation_->slots()); rate < planned_rate_ * 0.9) {
    planned_rate_ = rate;
    simulation_->lower_rate(rate);
  }
  PerPoint rooms;
  for (size_t point = 0; point < kCurvePoints; point++) rooms[point] = room_at(point);
  simulation_->set_rooms(rooms);
}

// ---- the points

// A model that is not full has settled when under 1 % of the reads add a key to it. Until then it
// misses more than it will later, so those counts lose most of their weight.
// New traffic can unsettle it.
void Estimator::look_for_settled_models(double sampled_reads) {
  constexpr double kPeriodReads = 1024;
  reads_in_period_ += sampled_reads;
  const bool ends_period = reads_in_period_ >= kPeriodReads;
  bool any_settles = false;
  for (size_t point = 0; point < kCurvePoints; point++) {
    const CacheModel& model = simulation_->model(point);
    const double growth = real(model.keys()) - real(keys_before_period_[point]);
    const bool was_settled = is_settled_[point];
    const bool is_steady = std::abs(growth) < reads_in_period_ / (was_settled ? 20 : 100);
    is_settled_[point] = model.has_filled() || (ends_period ? is_steady : was_settled);
    any_settles |= is_settled_[point] && !was_settled;
    if (ends_period) keys_before_period_[point] = model.keys();
  }
  if (ends_period) reads_in_period_ = 0;
  if (counts_warm_up_ && any_settles) fade(0.125);
}

// Under LRU a server follows the rule that wins its duel. LFU lies between the two rules.
double Estimator::model_misses(size_t point) const {
  const double first = simulation_->misses(0, point), second = simulation_->misses(1, point);
  const bool has_duel = keys_at_limit() * kCurveFactors[point] > real(Duel::kFewKeys);
  if (limit_.order == EvictionOrder::kLru) return has_duel ? std::min(first, second) : first;
  return limit_.order == EvictionOrder::kLfu ? (first + second) / 2 : first;
}

std::optional<double> Estimator::hit_ratio(size_t point) const {
  constexpr double kSampledKeysMin = 48;
  if (reads_ == 0) return std::nullopt;
  if (point == kMeasuredPoint) return 1 - misses_ / reads_;
  if (!simulation_ || !is_settled_[point]) return std::nullopt;
  if (knows_sizes() && keys_at_limit() * simulation_->rate() < kSampledKeysMin) return std::nullopt;
  // The models never see a write that the server refuses.
  if (limit_.order == EvictionOrder::kNone && point > kMeasuredPoint &&
      weight() > 0.95 * room_at(kMeasuredPoint))
    return std::nullopt;
  const double added_misses = model_misses(point) - model_misses(kMeasuredPoint);
  return std::clamp(1 - (misses_ + added_misses) / reads_, 0.0, 1.0);
}

std::array<CurvePoint, kCurvePoints> Estimator::points() const {
  std::array<CurvePoint, kCurvePoints> points;
  for (size_t point = 0; point < kCurvePoints; point++) {
    const uint64_t amount = whole(real(limit_.amount) * kCurveFactors[point]);
    const double growth = room_at(point) / std::max(weight(), 1.0);
    points[point] = {.bytes = limit_.is_in_keys ? whole(real(last_.bytes) * growth) : amount,
                     .keys = limit_.is_in_keys ? amount : whole(real(last_.keys) * growth),
                     .hit_ratio = hit_ratio(point)};
  }
  return points;
}

}  // namespace cobnut::curve
