#include "keyspace/maps/map_hand.h"

#include <algorithm>

#include "base/random.h"
#include "keyspace/eviction/entry_ages.h"
#include "keyspace/eviction/roster.h"
#include "keyspace/eviction/scattered_lines.h"
#include "keyspace/table/table.h"

namespace cobnut {
namespace {

constexpr uint32_t kLinesAhead = 3;  // the entries of so many lines ahead are prefetched

constexpr uint8_t kStubMark = Ages::kMost;
constexpr uint32_t kHandRounds = usage::round(kStubMark);  // so no use looks like the mark

uint32_t slots_to_read(const Line& line, bool skips_marked) {
  if (!skips_marked) return line.present();
  return line.present() & ~(simd::matches(line.eviction, kStubMark) |
                            simd::matches(line.eviction, kStubMark | kTtlBit));
}

void prefetch_entries(const EntryStore& entries, Segment* segment, uint32_t index,
                      bool skips_marked) {
  if (index >= segment->line_count()) return;
  const Line& line = segment->lines()[index];
  for_bits(slots_to_read(line, skips_marked),
           [&](uint32_t i) { prefetch(entries.at(line.handles[i])); });
}

bool may_hold(const Segment& segment, const MapHand::Search& search) {
  const bool is_flushed = static_cast<const Table*>(segment.owner)->db() < 0;
  return !is_flushed && (segment.lacks_maps & map_bit(search.map)) == 0 &&
         (search.demotes || !search.policy.only_expiring || segment.armed != kNoHandle);
}

bool is_candidate(const Entry& entry, const MapHand::Search& search) {
  if (entry.map() != search.map) return false;
  if (search.demotes) return search.entries.is_tierable(entry);
  if (search.spares_stubs && entry.is_cold()) return false;
  return !entry.is_sticky() && (!search.policy.only_expiring || entry.has_expiry());
}

// Returns the ticks since the key's last use. It caps the stored age of the oldest keys, which
// would otherwise wrap around before the hand returns (R3). Those keys also lose their count of
// uses, or else a key that was once popular might never become the coldest.
uint32_t idle_ticks(uint32_t tick, uint8_t& byte) {
  constexpr uint32_t kIdleTicksMax = kHandRounds - 4;
  const uint32_t now = tick % kHandRounds, used_at = usage::round(byte);
  if (used_at == kHandRounds) return kHandRounds;
  const uint32_t ticks = now + (now < used_at ? kHandRounds : 0) - used_at;
  if (ticks > kIdleTicksMax)
    byte = usage::byte_of((used_at + ticks - kIdleTicksMax) % kHandRounds, Uses::kNew, byte);
  return ticks;
}

// The time of the last use stands for the idle time, so that a bar holds while time passes.
int64_t coldness_of(const MapHand::Search& search, const Entry& entry, uint8_t& byte) {
  constexpr int64_t kTicks = usage::kRounds;
  const int64_t used_s = last_use_s(search.entries, entry);
  const uint32_t ticks = search.clock.ticks_since(used_s, idle_ticks(search.tick, byte));  // R6
  if (search.bar.ranking != Ranking::kRecency)
    return usage::coldness(search.bar.ranking, ticks, usage::uses(byte));
  // Under LFU an entry knows its last use only to the minute.
  const bool goes_by_idling = search.demotes && search.policy.order != EvictionOrder::kLfu;
  switch (goes_by_idling ? EvictionOrder::kLru : search.policy.order) {
    case EvictionOrder::kLru:
      return ticks - used_s * kTicks;
    case EvictionOrder::kLfu:
      return ticks - search.entries.frequency(entry) * kTicks;
    case EvictionOrder::kLrm:
      return search.policy.times_only_writes() ? ticks - used_s * kTicks : ticks;
    case EvictionOrder::kTtl:
      return coldness_by_deadline(entry.expiry_ms());
    default:
      return 0;
  }
}

}  // namespace

void MapHand::begin_use(Spot spot, uint32_t tick, Uses uses) {
  spot.change_eviction(
      [&](uint8_t byte) { return usage::byte_of(tick % kHandRounds, uses, byte); });
}

void MapHand::note_use(Spot spot, uint32_t tick) {
  spot.change_eviction([&](uint8_t byte) { return usage::after_hit(tick % kHandRounds, byte); });
}

void MapHand::mark_stub(Spot spot) { spot.line->eviction[spot.index] |= kStubMark; }

// REQUIRES: there are segments.
Segment* MapHand::segment_at_hand(const Search& search) {
  SegmentStore& segments = search.segments;
  for (;; segment_ = line_ = 0) {
    const auto segment_class = static_cast<SegmentClass>(class_);
    if (segment_ < segments.count(segment_class)) return segments.at(segment_class, segment_);
    if (++class_ < kSegmentClasses) continue;
    class_ = 0;
    note_round(search);
  }
}

void MapHand::note_round(const Search& search) {
  round_ = static_cast<uint8_t>((round_ + 1) % kHandRounds);
  if (search.spares_stubs && !finds_only_stubs()) fruitless_rounds_++;
}

uint64_t MapHand::Search::lines_of_round() const {
  return roster != nullptr ? roster->slots() : segments.lines();
}

void MapHand::add_ranks(const Search& search, RankSample& sample) {
  const auto add_slots = [&](Line& line, uint32_t slots) {
    for_bits(slots, [&](uint32_t i) { prefetch(search.entries.at(line.handles[i])); });
    for_bits(slots, [&](uint32_t i) {
      const Entry& entry = *search.entries.at(line.handles[i]);
      if (is_candidate(entry, search))
        sample.add(coldness_of(search, entry, line.eviction[i]), line.tags[i]);
    });
  };
  if (search.roster != nullptr) {
    return for_scattered(search.roster->slots(), [&](uint64_t slot) {
      const Spot spot = search.roster->at(static_cast<uint32_t>(slot)).spot;
      if (spot) add_slots(*spot.line, 1u << spot.index);
      return sample.spend(1);
    });
  }
  for_scattered_lines(search.segments, [&](const Segment& segment, Line& line) {
    const uint32_t slots = may_hold(segment, search) ? slots_to_read(line, search.demotes) : 0;
    add_slots(line, slots);
    return sample.goes_on_after(slots != 0);
  });
}

std::span<MapHand::Candidate> MapHand::search(const Search& search, Sample& sample) {
  passed_ = 0;
  const size_t found = search.roster != nullptr ? collect_in_roster(search, sample)
                                                : collect_in_table(search, sample);
  if (search.spares_stubs && found > 0) fruitless_rounds_ = 0;
  const std::span<Candidate> coldest_first(sample.data(), found);
  std::ranges::sort(coldest_first, std::greater(), &Candidate::rank);
  return coldest_first;
}

// The search makes at most one round, so it meets no key twice. It ranks the keys afterwards, so
// that the cache misses of their entries overlap.
size_t MapHand::collect_in_roster(const Search& search, Sample& sample) {
  Roster& roster = *search.roster;
  const uint64_t wanted = std::min<uint64_t>(kSampleKeys, search.candidates);
  const auto entry_at = [&](Spot spot) {
    return search.entries.at(spot.line->handles[spot.index]);
  };
  size_t found = 0;
  for (; found < wanted && passed_ < std::min(roster.slots(), kLinesPerSearch); passed_++) {
    const auto [segment, spot] = roster.at_hand();
    if (roster.advance()) note_round(search);
    if (!spot || (search.spares_stubs && entry_at(spot)->is_cold())) continue;
    prefetch(entry_at(spot));
    sample[found++] = {segment, spot, 0};
  }
  for (Candidate& candidate : std::span(sample.data(), found)) {
    const auto [line, index] = candidate.spot;
    const Entry& entry = *entry_at(candidate.spot);
    DEBUG_ASSERT(is_candidate(entry, search));
    candidate.rank =
        search.bar.rank(coldness_of(search, entry, line->eviction[index]), line->tags[index]);
  }
  return found;
}

// The search stops when it has met every candidate, so it meets none twice, unless a wrong mark
// hides one or their number is too high.
size_t MapHand::collect_in_table(const Search& search, Sample& sample) {
  size_t found = 0;
  uint64_t lines = 0;
  const auto goes_on = [&] { return found < std::min<uint64_t>(kSampleKeys, search.candidates); };
  const auto look_at = [&](Segment* segment, Line& line, MapSet& seen, bool skips_marked) {
    const uint32_t slots = slots_to_read(line, skips_marked);
    if (slots != line.present()) seen = ~MapSet{0};
    for_bits(slots, [&](uint32_t i) {
      const Entry& entry = *search.entries.at(line.handles[i]);
      seen |= map_bit(entry.map());
      if (search.demotes && entry.is_cold() && entry.map() == search.map) mark_stub({&line, i});
      if (!is_candidate(entry, search)) return;
      const int64_t coldness = coldness_of(search, entry, line.eviction[i]);
      sample[found++] = {segment, {&line, i}, search.bar.rank(coldness, line.tags[i])};
    });
  };
  while (goes_on() && lines++ < kLinesPerSearch) {
    Segment* const segment = segment_at_hand(search);
    if (may_hold(*segment, search)) {
      const bool sees_all = line_ == 0;
      const bool skips_marked = (search.demotes || search.spares_stubs) && round_ != 0;
      MapSet seen = 0;
      for (uint32_t ahead = 0; ahead < kLinesAhead; ahead++)
        prefetch_entries(search.entries, segment, line_ + ahead, skips_marked);
      for (; line_ < segment->line_count() && goes_on(); line_++, lines++, passed_++) {
        prefetch_entries(search.entries, segment, line_ + kLinesAhead, skips_marked);
        look_at(segment, segment->lines()[line_], seen, skips_marked);
      }
      if (line_ < segment->line_count()) break;
      if (sees_all) segment->lacks_maps = ~seen;
    }
    passed_ += segment->line_count() - std::min(line_, segment->line_count());
    segment_++;
    line_ = 0;
  }
  return found;
}

}  // namespace cobnut
