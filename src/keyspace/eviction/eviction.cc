#include "keyspace/eviction/eviction.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/random.h"
#include "keyspace/table/table.h"

namespace cobnut {
namespace {

constexpr uint32_t kRoundsPerTick[] = {1, 4};  // by Favour
// By recency, the hand keeps older keys at this age, and forgets their uses. At most three ticks
// pass until it is back.
constexpr uint32_t kRecencyAgeMax = usage::kRounds - 4;

[[gnu::cold]] void cap_ages(const Ages& ages, Line* line, uint32_t among) {
  for_bits(among, [&](uint32_t i) {
    uint8_t& byte = line->eviction[i];
    if (const uint32_t age = ages.age(byte); age > kRecencyAgeMax)
      byte = usage::byte_of(usage::round(byte) + age - kRecencyAgeMax, Uses::kNew, byte);
  });
}

}  // namespace

void Eviction::set(const EvictionSettings& settings) {
  settings_ = settings;
  const EvictionOrder order = settings.order;
  const bool counted_hits = counts_hits_;
  counts_hits_ = settings.limited && (order == EvictionOrder::kLru ||
                                      order == EvictionOrder::kLfu || order == EvictionOrder::kLrm);
  const bool by_recency = counts_hits_ && order != EvictionOrder::kLfu;
  const Favour favour = by_recency ? Favour::kRecency : Favour::kFrequency;
  if (!counts_hits_) {
    ageless_ = 0;
  } else if (!counted_hits || favour != ages_.favour()) {
    ageless_ = segments_.lines();
    bar_ = static_cast<int32_t>(by_recency ? Ages::kIdleTicksMax : Ages::kOfNewKey) * kTick *
           kBarSteps;
  }
  is_line_aged_ = many_are_sticky_ = false;
  ages_.set_favour(favour);
  fruitless_ = 0;
}

void Eviction::end_idle_period() {
  if (idle_periods_ >= (ages_.favour() == Favour::kRecency ? 1 : kIdlePeriodsPerTick)) return;
  idle_periods_++;
  ages_.tick();
}

void Eviction::hit(Spot spot, bool write) const {
  if (settings_.order == EvictionOrder::kLrm && !write) return;
  spot.change_eviction([this](uint8_t byte) { return ages_.after_hit(byte); });
}

void Eviction::spare(const Victim& victim) const {
  uint8_t& byte = victim.spot.line->eviction[victim.spot.index];
  byte = ages_.youngest(byte);
}

// ---- the hand

// nullptr: there are no segments.
Segment* Eviction::segment_at_hand() {
  if (segments_.lines() == 0) return nullptr;
  for (;;) {
    const auto segment_class = static_cast<SegmentClass>(class_);
    if (segment_ < segments_.count(segment_class)) return segments_.at(segment_class, segment_);
    segment_ = line_ = 0;
    if (++class_ < kSegmentClasses) continue;
    class_ = 0;
    end_round();
  }
}

void Eviction::end_round() {
  if (++rounds_ < kRoundsPerTick[static_cast<uint32_t>(ages_.favour())]) return;
  rounds_ = idle_periods_ = 0;
  ages_.tick();
}

void Eviction::pass_segment() {
  segment_++;
  line_ = 0;
  is_line_aged_ = false;
}

void Eviction::pass_line(const Segment& segment) {
  ageless_ -= std::min<uint64_t>(ageless_, 1);
  is_line_aged_ = false;
  if (++line_ >= segment.line_count()) pass_segment();
}

void Eviction::age_line(Line* line) {
  if (std::exchange(is_line_aged_, true)) return;
  for_bits(line->present(), [&](uint32_t i) { prefetch(entries_.at(line->handles[i])); });
  for_bits(line->present(), [&](uint32_t i) {
    const Entry& entry = *entries_.at(line->handles[i]);
    if (passed_over_ & map_bit(entry.map())) return;
    uint8_t& byte = line->eviction[i];
    byte = entries_.counts_uses(entry) ? ages_.of_frequency(entries_.frequency(entry), byte)
                                       : ages_.after_idling(entries_.idle_seconds(entry), byte);
  });
}

// A flushed table only waits to be freed. A segment without armed ticks has no deadlines.
bool Eviction::may_have_candidates(const Segment& segment) const {
  if (static_cast<const Table*>(segment.owner)->db() < 0) return false;
  return !settings_.only_expiring || segment.armed != kNoHandle;
}

uint32_t Eviction::candidates(const Line& line, std::span<const Spot> except) {
  uint32_t among = line.present();
  for (const Spot& spot : except)
    among &= ~(static_cast<uint32_t>(spot.line == &line) << spot.index);
  if (settings_.only_expiring || settings_.order == EvictionOrder::kTtl) {
    uint32_t expiring = 0;
    for_bits(among, [&](uint32_t i) {
      expiring |= static_cast<uint32_t>((line.eviction[i] & kTtlBit) != 0) << i;
    });
    among = expiring;
  }
  return reads_entries() ? may_go(line, among) : among;
}

// Without the keys that stay, and with volatile-* without those of which only members expire. For
// volatile-ttl, which looks at the entries anyway, these would win again and again.
uint32_t Eviction::may_go(const Line& line, uint32_t among) {
  const bool any_deadline = !settings_.only_expiring && settings_.order != EvictionOrder::kTtl;
  for_bits(among, [&](uint32_t i) { prefetch(entries_.at(line.handles[i])); });
  uint32_t may_go = 0;
  for_bits(among, [&](uint32_t i) {
    const Entry& entry = *entries_.at(line.handles[i]);
    const bool goes = (any_deadline || entry.has_expiry()) && !entry.is_sticky() &&
                      (passed_over_ & map_bit(entry.map())) == 0;
    may_go |= static_cast<uint32_t>(goes) << i;
  });
  has_met_sticky_ |= may_go != among;
  return may_go;
}

Eviction::Search Eviction::next(Victim* victim, std::span<const Spot> except) {
  const uint64_t round = segments_.lines();
  Best best;
  uint64_t passed = 0;
  for (uint32_t steps = 0; steps < kLinesPerSearch && passed < round; steps++) {
    Segment* const segment = segment_at_hand();
    if (!may_have_candidates(*segment)) {
      passed += segment->line_count() - line_;
      fruitless_ += segment->line_count() - line_;
      ageless_ -= std::min<uint64_t>(ageless_, segment->line_count() - line_);
      pass_segment();
      continue;
    }
    Line* const line = segment->lines() + line_;
    if (ageless_ > 0) [[unlikely]]
      age_line(line);
    if (reads_entries() && line->present() != 0) steps += kStepsToReadLine - 1;
    const uint32_t among = candidates(*line, except);
    if (among != 0) {
      fruitless_ = 0;
      if (choose(segment, line, among, &best)) break;
    } else {
      fruitless_++;
    }
    passed++;
    pass_line(*segment);
  }
  if (best.victim.segment != nullptr) {
    *victim = best.victim;
    if (many_are_sticky_) many_are_sticky_ = std::exchange(has_met_sticky_, false);
    return Search::kFound;
  }
  if (fruitless_ < round) return Search::kNotYet;
  fruitless_ = 0;
  return Search::kNone;
}

// ---- one line. True: the search is over.

bool Eviction::choose(Segment* segment, Line* line, uint32_t among, Best* best) {
  if (settings_.order == EvictionOrder::kTtl) return choose_by_deadline(segment, line, among, best);
  if (settings_.order != EvictionOrder::kRandom) return choose_by_age(segment, line, among, best);
  uint64_t skipped = fast_random() % static_cast<uint64_t>(std::popcount(among));
  for (; skipped > 0; skipped--) among &= among - 1;
  best->victim = {segment, {line, static_cast<uint32_t>(std::countr_zero(among))}};
  pass_line(*segment);
  return true;
}

// The hand stays at the line of a victim, which may have another one.
bool Eviction::choose_by_age(Segment* segment, Line* line, uint32_t among, Best* best) {
  constexpr uint32_t kIndexMax = 15;
  static_assert(kLineSlots <= kIndexMax + 1);
  uint32_t coldest = 0;  // its coldness . its inverted index, so that the first of equals wins
  uint32_t farthest = 0;
  for_bits(among, [&](uint32_t i) {
    const uint32_t distance = ages_.distance(line->eviction[i]);
    farthest = std::max(farthest, distance);
    coldest = std::max(coldest, (*scale_)[distance] * (kIndexMax + 1) + (kIndexMax - i));
  });
  if (farthest >> usage::kUsesBits > kRecencyAgeMax && ages_.favour() == Favour::kRecency)
    cap_ages(ages_, line, among);
  const int64_t coldness = coldest / (kIndexMax + 1);
  if (best->victim.segment == nullptr || coldness > best->rank) {
    best->victim = {segment, {line, ~coldest & kIndexMax}};
    best->rank = coldness;
  }
  if (best->rank * kBarSteps >= bar_ || ++best->looks == kLinesWithKeysMax) {
    bar_ += kTick;
    return true;
  }
  bar_ -= kTick;
  return false;
}

bool Eviction::choose_by_deadline(Segment* segment, Line* line, uint32_t among, Best* best) {
  for_bits(among, [&](uint32_t i) {
    const Entry& entry = *entries_.at(line->handles[i]);
    best->looks++;
    const int64_t earliness = -entry.expiry_ms();
    if (best->victim.segment != nullptr && earliness <= best->rank) return;
    best->victim = {segment, {line, i}};
    best->rank = earliness;
  });
  if (best->looks < kKeysByDeadline) return false;
  pass_line(*segment);
  return true;
}

}  // namespace cobnut
