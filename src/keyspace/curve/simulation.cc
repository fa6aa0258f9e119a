#include "keyspace/curve/simulation.h"

#include <algorithm>
#include <utility>

namespace cobnut::curve {

size_t Simulation::slots_within(size_t bytes, size_t rules) {
  constexpr size_t kGhostsPerSlot = 2;  // 1 + 1/2 + 1/4 + ...
  const size_t models = rules * kCurvePoints;
  const size_t fixed = sizeof(Simulation) + models * sizeof(CacheModel);
  const size_t each =
      KeySample::kBytesPerSlot + models * CacheModel::kBytesPerSlot + kGhostsPerSlot;
  return bytes < fixed + kSlotsMin * each ? 0 : std::min((bytes - fixed) / each, kSlotsMax);
}

Simulation::Simulation(std::span<const Rule> rules, size_t slots) : sample_(slots) {
  models_.reserve(rules.size() * kCurvePoints);
  for (const Rule rule : rules) {
    for (const double factor : kCurveFactors)
      models_.emplace_back(sample_, rule,
                           slots / static_cast<size_t>(kCurveFactors.back() / factor));
  }
}

size_t Simulation::memory_bytes() const {
  size_t bytes = sizeof(*this) + slots() * KeySample::kBytesPerSlot;
  for (const CacheModel& model : models_) bytes += model.memory_bytes();
  return bytes;
}

void Simulation::lower_rate(double rate) {
  if (rate >= this->rate()) return;
  rank_bound_ = static_cast<uint32_t>(std::max(rate * kRanks, 1.0));
  for (size_t slot = 0; slot < slots(); slot++) {
    if (sample_.has(slot) && sample_[slot].rank >= rank_bound_) remove(slot);
  }
  set_rooms(PerPoint(rooms_));
}

// A rare large key that happens to be sampled must not empty the models, so weights have a cap.
void Simulation::set_rooms(const PerPoint& weights) {
  constexpr double kRoomMax = 0x1p56;  // No sum overflows.
  const auto room = [&](size_t point) { return std::min(weights[point] * rate(), kRoomMax); };
  rooms_ = weights;
  weight_max_ = Rounded(std::max(room(kMeasuredPoint) / 16, 1.0));
  for (size_t i = 0; i < models_.size(); i++)
    models_[i].set_room(static_cast<int64_t>(room(i % kCurvePoints)));
}

void Simulation::fade(double factor) {
  for (double& misses : misses_) misses *= factor;
}

void Simulation::flush(int db) {
  for (size_t slot = 0; slot < slots(); slot++) {
    if (sample_.has(slot) && sample_[slot].db == static_cast<uint8_t>(db)) remove(slot);
  }
}

void Simulation::swap(int db_a, int db_b) {
  const auto a = static_cast<uint8_t>(db_a), b = static_cast<uint8_t>(db_b);
  for (size_t slot = 0; slot < slots(); slot++) {
    uint8_t& db = sample_[slot].db;
    if (db == a || db == b) db = db == a ? b : a;
  }
}

// ---- events

// A hit on an unknown key counts as a write, since that key is older than the models.
void Simulation::play(const SampleEvent& event) {
  using enum SampleEvent::Kind;
  if (rank_of(event.position) >= rank_bound_) return;
  clock_ms_ = std::max(clock_ms_, event.clock_ms);
  if (has_ttls_ && event.kind == kWrite) expire_some();
  std::optional<size_t> slot = sample_.find(event);
  const bool is_known = slot.has_value();
  if (!is_known && event.kind == kMiss) {
    for (double& misses : misses_) misses += 1 / rate();
  } else if (!is_known && event.kind != kDelete) {
    slot = admit(event);
  }
  if (!slot) return;
  if (event.kind == kDelete) {
    for (CacheModel& model : models_) {
      if (model.holds(*slot)) model.remove_with_ghost(*slot);
    }
    return;
  }
  sample_.hold(*slot);
  expire(*slot);
  is_known && (event.kind == kHit || event.kind == kMiss) ? read(*slot, event)
                                                          : write(*slot, event);
  sample_.release(*slot);
}

std::optional<size_t> Simulation::admit(const SampleEvent& event) {
  if (const std::optional<size_t> slot = sample_.add(event)) return slot;
  lower_rate(rate() * 0.95);
  return rank_of(event.position) < rank_bound_ ? sample_.add(event) : std::nullopt;
}

void Simulation::read(size_t slot, const SampleEvent& event) {
  const bool is_hit = event.kind == SampleEvent::Kind::kHit;
  sample_[slot].refill = is_hit ? SampledKey::Refill::kNone : SampledKey::Refill::kAwaited;
  for (size_t i = 0; i < models_.size(); i++) {
    CacheModel& model = models_[i];
    if (model.holds(slot)) {
      model.use(slot, false);
      if (event.ttl_slides) model.restart_ttl(slot);
    } else {
      misses_[i] += 1 / rate();
      if (is_hit) model.store(slot);
    }
  }
}

// A refill may be a write without a TTL and then EXPIRE. The key keeps its old TTL in between.
void Simulation::write(size_t slot, const SampleEvent& event) {
  using enum SampledKey::Refill;
  SampledKey& key = sample_[slot];
  const bool is_new_ttl = event.kind == SampleEvent::Kind::kNewTtl;
  const bool is_refill = key.refill == (is_new_ttl ? kStored : kAwaited);
  key.refill = is_refill && !event.ttl_ms ? kStored : kNone;
  reweigh(slot, event.weight.get() > weight_max_.get() ? weight_max_ : event.weight);
  if (!is_refill || event.ttl_ms) {
    set_ttl(slot, event.ttl_ms);
    set_pinned(slot, event.is_pinned);
  }
  for (CacheModel& model : models_) {
    if (!model.holds(slot)) {
      model.store(slot);
    } else if (!is_refill || event.ttl_slides) {
      if (!is_refill) model.use(slot, true);
      model.restart_ttl(slot);
      model.make_room(0);
    }
  }
}

void Simulation::reweigh(size_t slot, Rounded weight) {
  const int64_t before = std::exchange(sample_[slot].weight, weight).get();
  if (before == 0 || before == weight.get()) return;
  for (CacheModel& model : models_) {
    if (model.holds(slot)) model.add_weight(slot, weight.get() - before);
  }
}

// The caller stores the key again, in its new place.
void Simulation::set_pinned(size_t slot, bool is_pinned) {
  if (sample_[slot].is_pinned != is_pinned) remove(slot);
  sample_[slot].is_pinned = is_pinned;
}

void Simulation::remove(size_t slot) {
  for (CacheModel& model : models_) {
    if (model.holds(slot)) model.remove(slot);
  }
}

// ---- TTLs

uint16_t Simulation::tick_of(const SampledKey& key) const {
  return static_cast<uint16_t>(clock_ms_ * SampledKey::kTicksPerTtl / key.ttl_ms.get());
}

void Simulation::set_ttl(size_t slot, Rounded ttl_ms) {
  SampledKey& key = sample_[slot];
  key.ttl_ms = ttl_ms;
  if (!ttl_ms) return;
  key.tick = tick_of(key);
  has_ttls_ = true;
}

void Simulation::expire(size_t slot) {
  SampledKey& key = sample_[slot];
  if (!key.ttl_ms) return;
  const uint16_t now = tick_of(key);
  const auto ticks = static_cast<uint16_t>(now - std::exchange(key.tick, now));
  if (ticks == 0) return;
  for (CacheModel& model : models_) {
    if (model.holds(slot)) model.pass_ticks(slot, ticks);
  }
}

// Writes need the room of expired keys, so they pay for the search.
void Simulation::expire_some() {
  constexpr int kSlotsPerWrite = 24;
  for (int i = 0; i < kSlotsPerWrite; i++) {
    if (++expiry_hand_ == slots()) expiry_hand_ = 0;
    if (sample_.has(expiry_hand_)) expire(expiry_hand_);
  }
}

}  // namespace cobnut::curve
