#include "keyspace/eviction/eviction.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/random.h"
#include "keyspace/eviction/line_filter.h"
#include "keyspace/eviction/roster.h"
#include "keyspace/eviction/scattered_lines.h"
#include "keyspace/table/table.h"

namespace cobnut {
namespace {

// By recency, the hand keeps older keys at this age, and forgets their uses.
constexpr uint32_t kRecencyAgeMax = Ages::kOldestByRecency;

bool is_near_wrap(const Ages& ages, uint32_t distance) {
  return distance >> usage::kUsesBits > kRecencyAgeMax && ages.favour() == Favour::kRecency;
}

[[gnu::cold]] void cap_ages(const Ages& ages, Line* line, uint32_t among) {
  for_bits(among, [&](uint32_t i) {
    uint8_t& byte = line->eviction[i];
    if (const uint32_t age = ages.age(byte); age > kRecencyAgeMax)
      byte = usage::byte_of(usage::round(byte) + age - kRecencyAgeMax, Uses::kNew, byte);
  });
}

}  // namespace

void Eviction::set(const EvictionSettings& settings) {
  // A review under volatile-* leaves out the keys without a TTL.
  if (settings.only_expiring != settings_.only_expiring) clock_->ask_for_review();
  settings_ = settings;
  const EvictionOrder order = settings.order;
  const bool counted_hits = counts_hits_;
  counts_hits_ = settings.limited && (order == EvictionOrder::kLru ||
                                      order == EvictionOrder::kLfu || order == EvictionOrder::kLrm);
  const bool by_recency = counts_hits_ && order != EvictionOrder::kLfu;
  const Favour favour = by_recency ? Favour::kRecency : Favour::kFrequency;
  if (!counts_hits_) {
    ageless_ = 0;
  } else if (!counted_hits || favour != favour_) {
    ageless_ = segments_.lines();
    lacks_ages_ = true;
    clock_->start(entries_.clock_s());
    level_ =
        static_cast<int32_t>(by_recency ? kRecencyAgeMax : Ages::kOfNewKey) * kTick * kLevelSteps;
  }
  is_line_aged_ = many_are_sticky_ = false;
  favour_ = favour;
  fruitless_ = 0;
}

void Eviction::hit(Spot spot, bool write) const {
  if (settings_.order == EvictionOrder::kLrm && !write) return;
  spot.change_eviction([this](uint8_t byte) { return ages().after_hit(byte); });
}

void Eviction::spare(const Victim& victim) const {
  uint8_t& byte = victim.spot.line->eviction[victim.spot.index];
  byte = ages().youngest(byte);
}

// ---- the hand

// nullptr: there are no segments.
Segment* Eviction::segment_at_hand() {
  if (segments_.lines() == 0) return nullptr;
  for (;;) {
    const auto segment_class = static_cast<SegmentClass>(class_);
    if (segment_ < segments_.count(segment_class)) return segments_.at(segment_class, segment_);
    segment_ = line_ = 0;
    if (++class_ == kSegmentClasses) class_ = 0;
  }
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

// The filter also lets through the keys whose age is about to wrap around, so that it gets capped.
LineFilter Eviction::filter_for(const Bar& bar) const {
  if (!bar.exists() || settings_.order == EvictionOrder::kTtl) return {};
  if (!counts_hits_) return LineFilter::by_tag(bar);
  constexpr uint32_t kNearWrap = (kRecencyAgeMax + 1) << usage::kUsesBits;
  return LineFilter::by_age(bar, ages(),
                            favour_ == Favour::kRecency ? kNearWrap : LineFilter::kNever);
}

// Moves the hand to the next line in which the filter finds a key, and returns how many lines it
// has passed. It stops at the segment's last line, and passes fewer than `lines_max` lines.
uint32_t Eviction::pass_warm_lines(Segment* segment, const LineFilter& filter, uint64_t lines_max) {
  const Line* const first = segment->lines() + line_;
  const Line* const last = first + std::min<uint64_t>(segment->line_count() - line_, lines_max) - 1;
  const bool only_expiring = needs_ttl();
  const Line* line = first;
  uint32_t met = 0;
  for (; line < last; line++) {
    const uint32_t keys = only_expiring ? expiring_keys(*line) : line->present();
    if (keys != 0 && (keys & filter.cold_slots(*line)) != 0) break;
    met |= keys;
  }
  const auto passed = static_cast<uint32_t>(line - first);
  line_ += passed;
  fruitless_ = met != 0 ? 0 : fruitless_ + passed;
  return passed;
}

// Begins a review if the clock has asked for one (R6).
void Eviction::follow_reviews() {
  const uint32_t reviews = clock_->reviews();
  if (reviews == reviews_ || !counts_hits_) return;
  reviews_ = reviews;
  if (ageless_ == 0) lacks_ages_ = false;
  ageless_ = segments_.lines();
  is_line_aged_ = false;
}

uint8_t Eviction::byte_from_entry(const Entry& entry, uint8_t byte) const {
  return lacks_ages_ ? entry_ages().first_byte(entry, byte)
                     : entry_ages().reviewed_byte(entry, byte);
}

int64_t Eviction::coldness_of(const Ages::Scale& scale, const Entry& entry, uint8_t byte) const {
  const EntryAges exact = entry_ages();
  const int64_t by_time = exact.needs_time(byte) ? exact.coldness_by_time(entry, byte) : 0;
  return scale[ages().distance(byte)] + by_time;
}

void Eviction::age_line(Line* line) {
  if (std::exchange(is_line_aged_, true)) return;
  const uint32_t keys = needs_ttl() && !lacks_ages_ ? expiring_keys(*line) : line->present();
  for_bits(keys, [&](uint32_t i) { prefetch(entries_.at(line->handles[i])); });
  for_bits(keys, [&](uint32_t i) {
    const Entry& entry = *entries_.at(line->handles[i]);
    if (passed_over_ & map_bit(entry.map())) return;
    line->eviction[i] = byte_from_entry(entry, line->eviction[i]);
  });
}

// A flushed table only waits to be freed. A segment without armed ticks has no deadlines.
bool Eviction::may_have_candidates(const Segment& segment) const {
  if (static_cast<const Table*>(segment.owner)->db() < 0) return false;
  return !settings_.only_expiring || segment.armed != kNoHandle;
}

uint32_t Eviction::candidates(const Line& line, std::span<const Spot> except) {
  uint32_t among = needs_ttl() ? expiring_keys(line) : line.present();
  for (const Spot& spot : except)
    among &= ~(static_cast<uint32_t>(spot.line == &line) << spot.index);
  return reads_entries() ? may_go(line, among) : among;
}

// Without the keys that stay, and with volatile-* without those of which only members expire. For
// volatile-ttl, which looks at the entries anyway, these would win again and again.
uint32_t Eviction::may_go(const Line& line, uint32_t among) {
  const bool any_deadline = !needs_ttl();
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

// Returns false if the sample is full or its work is used up.
bool Eviction::add_ranks_of_line(RankSample& sample, const Line& line) {
  const uint32_t among = candidates(line, {});
  add_ranks_of_slots(sample, line, reads_entries() ? among : may_go(line, among));
  return sample.goes_on_after(among != 0 || (reads_entries() && line.present() != 0));
}

void Eviction::add_ranks_of_slots(RankSample& sample, const Line& line, uint32_t slots) const {
  const Ages now = ages();
  const Ages::Scale& scale = now.scale(sample.bar.ranking);
  for_bits(slots, [&](uint32_t i) {
    const Entry& entry = *entries_.at(line.handles[i]);
    const uint8_t byte = ageless_ > 0 ? byte_from_entry(entry, line.eviction[i]) : line.eviction[i];
    int64_t coldness = counts_hits_ ? coldness_of(scale, entry, byte) : 0;
    if (settings_.order == EvictionOrder::kTtl) coldness = coldness_by_deadline(entry.expiry_ms());
    sample.add(coldness, line.tags[i]);
  });
}

// If a segment has only a few keys with a TTL, they are as good a sample as scattered ones. Reading
// its lines in order is much faster.
void Eviction::add_ranks(RankSample& sample, uint64_t keys, const Roster* roster) {
  constexpr uint64_t kSparseLinesPerKey = 16;
  follow_reviews();
  if (roster != nullptr) {
    return for_scattered(roster->slots(), [&](uint64_t slot) {
      const Spot spot = roster->at(static_cast<uint32_t>(slot)).spot;
      if (spot) add_ranks_of_slots(sample, *spot.line, 1u << spot.index);
      return sample.spend(1);
    });
  }
  if (!needs_ttl() || keys * kSparseLinesPerKey > segments_.lines()) {
    return for_scattered_lines(segments_, [&](const Segment& segment, const Line& line) {
      return may_have_candidates(segment) ? add_ranks_of_line(sample, line) : sample.spend(1);
    });
  }
  for_scattered_segments(segments_, [&](Segment& segment) {
    if (!may_have_candidates(segment)) return sample.spend(1);
    for (const Line& line : std::span(segment.lines(), segment.line_count()))
      if (expiring_keys(line) != 0 && !add_ranks_of_line(sample, line)) return false;
    return sample.spend(segment.line_count());
  });
}

Eviction::Search Eviction::next(Walk& walk, Victim* victim, std::span<const Spot> except) {
  follow_reviews();
  if (walk.roster != nullptr) return next_in_roster(walk, victim, except);
  const uint64_t round = segments_.lines();
  const uint64_t lines_max =
      std::min(round, walk.lines_max - std::min(walk.lines_max, walk.passed));
  const LineFilter filter = filter_for(walk.bar);
  Best best;
  uint64_t passed = 0;
  for (uint32_t steps = 0; steps < kLinesPerSearch && passed < lines_max; steps++) {
    Segment* const segment = segment_at_hand();
    if (!may_have_candidates(*segment)) {
      passed += segment->line_count() - line_;
      fruitless_ += segment->line_count() - line_;
      ageless_ -= std::min<uint64_t>(ageless_, segment->line_count() - line_);
      pass_segment();
      continue;
    }
    if (ageless_ > 0) [[unlikely]] {
      age_line(segment->lines() + line_);
    } else {
      const uint32_t warm = pass_warm_lines(segment, filter, lines_max - passed);
      passed += warm;
      steps += warm;
    }
    Line* const line = segment->lines() + line_;
    if (reads_entries() && line->present() != 0) steps += kStepsToReadLine - 1;
    const uint32_t among = candidates(*line, except);
    fruitless_ = among != 0 ? 0 : fruitless_ + 1;
    const uint32_t cold = among & filter.cold_slots(*line);
    const bool is_over = cold != 0 && choose(walk.bar, segment, line, cold, &best);
    if (is_over && best.stays) break;
    passed++;
    pass_line(*segment);
    if (is_over) break;
  }
  walk.passed += passed;
  if (best.victim.segment != nullptr) {
    *victim = best.victim;
    if (many_are_sticky_) many_are_sticky_ = std::exchange(has_met_sticky_, false);
    return Search::kFound;
  }
  if (fruitless_ < round) return Search::kNotYet;
  fruitless_ = 0;
  return Search::kNone;
}

// The hand stays on the slot that ends the search, because another key may move into it.
Eviction::Search Eviction::next_in_roster(Walk& walk, Victim* victim,
                                          std::span<const Spot> except) {
  Roster& roster = *walk.roster;
  const uint64_t slots_max =
      std::min<uint64_t>(std::min(roster.slots(), kSlotsPerSearch),
                         walk.lines_max - std::min(walk.lines_max, walk.passed));
  ageless_ = std::min<uint64_t>(ageless_, roster.slots());
  fruitless_ = 0;
  Best best;
  bool has_met_candidate = false;
  uint64_t passed = 0;
  for (; passed < slots_max; passed++) {
    const auto [segment, spot] = roster.at_hand();
    if (spot && ageless_ > 0) age_line(spot.line);
    if (spot && std::ranges::find(except, spot) == except.end()) {
      has_met_candidate = true;
      if (choose(walk.bar, segment, spot.line, 1u << spot.index, &best)) break;
    }
    ageless_ -= std::min<uint64_t>(ageless_, 1);
    is_line_aged_ = false;
    roster.advance();
  }
  walk.passed += passed;
  if (best.victim.segment == nullptr)
    return passed == roster.slots() && !has_met_candidate ? Search::kNone : Search::kNotYet;
  *victim = best.victim;
  is_line_aged_ = false;
  return Search::kFound;
}

// ---- one line. True: the search is over.

bool Eviction::choose(const Bar& bar, Segment* segment, Line* line, uint32_t among, Best* best) {
  if (bar.exists()) return choose_at_bar(bar, segment, line, among, best);
  if (settings_.order == EvictionOrder::kTtl) return choose_by_deadline(segment, line, among, best);
  if (settings_.order != EvictionOrder::kRandom)
    return choose_by_age(bar.ranking, segment, line, among, best);
  uint64_t skipped = fast_random() % static_cast<uint64_t>(std::popcount(among));
  for (; skipped > 0; skipped--) among &= among - 1;
  best->victim = {segment, {line, static_cast<uint32_t>(std::countr_zero(among))}};
  return true;
}

bool Eviction::choose_at_bar(const Bar& bar, Segment* segment, Line* line, uint32_t among,
                             Best* best) {
  uint32_t at_bar = 0;
  const auto offer = [&](uint32_t i, int64_t coldness) {
    const int64_t rank = bar.rank(coldness, line->tags[i]);
    if (rank < bar.least_rank) return;
    if (at_bar++ == 0 || rank > best->rank) *best = {{segment, {line, i}}, rank};
  };
  if (settings_.order == EvictionOrder::kTtl) {
    for_bits(among, [&](uint32_t i) {
      offer(i, coldness_by_deadline(entries_.at(line->handles[i])->expiry_ms()));
    });
  } else if (!counts_hits_) {
    for_bits(among, [&](uint32_t i) { offer(i, 0); });
  } else {
    const Ages now = ages();
    const Ages::Scale& scale = now.scale(bar.ranking);
    const int64_t by_time = bar.coldness() & Ages::kTimeMask;
    uint32_t farthest = 0;
    for_bits(among, [&](uint32_t i) {
      const uint32_t distance = now.distance(line->eviction[i]);
      farthest = std::max(farthest, distance);
      int64_t coldness = scale[distance];
      if (by_time != 0 && coldness + by_time >= bar.coldness()) {
        const Entry& entry = *entries_.at(line->handles[i]);
        const int64_t own_time = entry_ages().coldness_by_time(entry, line->eviction[i]);
        // A tick lifts a whole generation above the bar, until the next survey. The time holds.
        const bool is_ordered_by_time =
            bar.ranking == Ranking::kRecency &&
            (settings_.order == EvictionOrder::kLru || ignores_reads(entry));
        if (own_time < by_time && is_ordered_by_time) return;
        coldness += own_time;
      }
      offer(i, coldness);
    });
    if (is_near_wrap(now, farthest)) cap_ages(now, line, among);
  }
  best->stays = at_bar > 1;
  return at_bar > 0;
}

// The level sinks a little with each line that is passed, and rises with each victim. So the hand
// passes one line for a victim.
bool Eviction::choose_by_age(Ranking ranking, Segment* segment, Line* line, uint32_t among,
                             Best* best) {
  const Ages now = ages();
  const Ages::Scale& scale = now.scale(ranking);
  uint32_t farthest = 0;
  for_bits(among, [&](uint32_t i) {
    farthest = std::max(farthest, now.distance(line->eviction[i]));
    const int64_t coldness = coldness_of(scale, *entries_.at(line->handles[i]), line->eviction[i]);
    if (best->victim.segment != nullptr && coldness <= best->rank) return;
    best->victim = {segment, {line, i}};
    best->rank = coldness;
  });
  if (is_near_wrap(now, farthest)) cap_ages(now, line, among);
  if ((best->rank >> Ages::kTimeBits) * kLevelSteps >= level_ ||
      ++best->looks == kLinesWithKeysMax) {
    level_ += kTick;
    best->stays = true;
    return true;
  }
  level_ -= kTick;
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
  return best->looks >= kKeysByDeadline;
}

}  // namespace cobnut
