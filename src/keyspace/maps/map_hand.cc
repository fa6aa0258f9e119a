#include "keyspace/maps/map_hand.h"

#include <algorithm>

#include "base/random.h"
#include "keyspace/table/table.h"

namespace cobnut {
namespace {

constexpr uint32_t kLinesAhead = 3;  // whose entries are on their way into the cache

void prefetch_entries(const EntryStore& entries, Segment* segment, uint32_t index) {
  if (index >= segment->line_count()) return;
  const Line& line = segment->lines()[index];
  for_bits(line.present(), [&](uint32_t i) { prefetch(entries.at(line.handles[i])); });
}

bool may_hold(const Segment& segment, const MapHand::Search& search) {
  const bool is_flushed = static_cast<const Table*>(segment.owner)->db() < 0;
  return !is_flushed && (segment.lacks_maps & map_bit(search.map)) == 0 &&
         (!search.policy.only_expiring || segment.armed != kNoHandle);
}

bool is_candidate(const Entry& entry, const MapHand::Search& search) {
  return entry.map() == search.map && !entry.stays() &&
         (!search.policy.only_expiring || entry.has_expiry());
}

}  // namespace

void MapHand::note_use(Spot spot) const {
  spot.change_eviction(
      [this](uint8_t byte) { return static_cast<uint8_t>((byte & kTtlBit) | round_); });
}

// REQUIRES: there are segments.
Segment* MapHand::segment_at_hand(SegmentStore& segments) {
  for (;; segment_ = line_ = 0) {
    const auto segment_class = static_cast<SegmentClass>(class_);
    if (segment_ < segments.count(segment_class)) return segments.at(segment_class, segment_);
    if (++class_ < kSegmentClasses) continue;
    class_ = 0;
    round_ = (round_ + 1) & Ages::kMost;
  }
}

int64_t MapHand::coldness_of(const Search& search, const Entry& entry, uint8_t byte) const {
  constexpr int64_t kRounds = Ages::kMost + 1;
  const int64_t rounds = (round_ - byte) & Ages::kMost;
  switch (search.policy.order) {
    case EvictionOrder::kLru:
      return search.entries.idle_seconds(entry) * kRounds + rounds;
    case EvictionOrder::kLfu:
      return rounds - search.entries.frequency(entry) * kRounds;
    case EvictionOrder::kLrm:
      return rounds;
    case EvictionOrder::kTtl:
      return -entry.expiry_ms();
    default:
      return static_cast<int64_t>(fast_random());
  }
}

// The search stops when it has met every candidate, so it meets none twice.
std::span<MapHand::Candidate> MapHand::search(const Search& search, Sample& sample) {
  size_t found = 0;
  uint64_t lines = 0;
  const auto goes_on = [&] { return found < std::min<uint64_t>(kSampleKeys, search.candidates); };
  const auto look_at = [&](Segment* segment, Line& line, MapSet& seen) {
    for_bits(line.present(), [&](uint32_t i) {
      const Entry& entry = *search.entries.at(line.handles[i]);
      seen |= map_bit(entry.map());
      if (is_candidate(entry, search))
        sample[found++] = {segment, {&line, i}, coldness_of(search, entry, line.eviction[i])};
    });
  };
  while (goes_on() && lines++ < kLinesPerSearch) {
    Segment* const segment = segment_at_hand(search.segments);
    if (may_hold(*segment, search)) {
      const bool sees_all = line_ == 0;
      MapSet seen = 0;
      for (uint32_t ahead = 0; ahead < kLinesAhead; ahead++)
        prefetch_entries(search.entries, segment, line_ + ahead);
      for (; line_ < segment->line_count() && goes_on(); line_++, lines++) {
        prefetch_entries(search.entries, segment, line_ + kLinesAhead);
        look_at(segment, segment->lines()[line_], seen);
      }
      if (line_ < segment->line_count()) break;
      if (sees_all) segment->lacks_maps = ~seen;
    }
    segment_++;
    line_ = 0;
  }
  const std::span<Candidate> coldest_first(sample.data(), found);
  std::ranges::sort(coldest_first, std::greater(), &Candidate::coldness);
  return coldest_first;
}

}  // namespace cobnut
