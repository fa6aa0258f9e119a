// Rules out the keys of a line that cannot be at the bar (bar.h), all ten at once. Most lines have
// no such key, so the hand passes them without a look at single keys. The filter reads only the
// line. It may let through a key that is not at the bar, but it drops none that is.
//
// REQUIRES: the shard is locked exclusively, because readers write eviction bytes.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/simd.h"
#include "keyspace/eviction/ages.h"
#include "keyspace/eviction/bar.h"
#include "keyspace/table/segment.h"

namespace cobnut {

// Returns a bit for each key of the line that can expire, by a TTL or by max-idle, or whose members
// can.
inline uint32_t expiring_keys(const Line& line) {
  return line.present() &
         simd::bits_of(simd::at_least(simd::load(line.eviction), simd::splat(kTtlBit)));
}

class LineFilter {
 public:
  LineFilter() = default;  // lets every key through

  // For a policy that ranks keys by their age. Every key whose distance (ages.h) is at least
  // `always_from` gets through too.
  static LineFilter by_age(const Bar& bar, const Ages& ages, uint32_t always_from) {
    const auto coldness = static_cast<uint32_t>(
        std::clamp<int64_t>(bar.coldness() >> Ages::kTimeBits, 0, UINT16_MAX));
    LineFilter filter = by_tag(bar);
    if ((bar.coldness() & Ages::kTimeMask) != 0) filter.least_tie_ = 0;  // times come before tags
    filter.youngest_ = ages.youngest(0);
    filter.tied_from_ = at_most(ages.least_distance(bar.ranking, coldness), always_from);
    filter.colder_from_ = at_most(ages.least_distance(bar.ranking, coldness + 1), always_from);
    return filter;
  }
  // For a policy under which all keys have the coldness 0.
  static LineFilter by_tag(const Bar& bar) {
    LineFilter filter;
    filter.colder_from_ = kNever;
    filter.salt_ = bar.salt;
    filter.least_tie_ = bar.least_rank < 0 ? 0 : static_cast<uint8_t>(bar.least_rank);
    return filter;
  }

  // Returns a bit for each slot that may be at the bar, whether it holds a key or not.
  uint32_t cold_slots(const Line& line) const {
    using namespace simd;
    const Vector distances = both(minus(splat(youngest_), load(line.eviction)), splat(Ages::kMost));
    const Vector wins_tie = at_least(differing(load(line.tags), splat(salt_)), splat(least_tie_));
    return bits_of(at_least(distances, splat(colder_from_))) |
           bits_of(both(at_least(distances, splat(tied_from_)), wins_tie));
  }

  static constexpr uint8_t kNever = Ages::kMost + 1;  // no key has this distance

 private:
  static uint8_t at_most(uint32_t distance, uint32_t limit) {
    return static_cast<uint8_t>(std::min({distance, limit, uint32_t{kNever}}));
  }

  uint8_t youngest_ = 0;     // the eviction byte that has the distance 0
  uint8_t tied_from_ = 0;    // from this distance on, a key may be as cold as the bar
  uint8_t colder_from_ = 0;  // from this distance on, a key may be colder than the bar
  uint8_t salt_ = 0;
  uint8_t least_tie_ = 0;  // a key as cold as the bar needs at least this salted tag
};

}  // namespace cobnut
