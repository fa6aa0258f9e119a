#include "keyspace/eviction/ages.h"

namespace cobnut {
namespace {

constexpr size_t kFrequencyScale = 3;  // it follows those of the rankings

// The oldest keys are equally cold, whenever their ages were last set back. Their times decide.
constexpr auto kAgeScales = [] {
  std::array<Ages::Scale, kFrequencyScale + 1> scales{};
  for (uint32_t distance = 0; distance <= Ages::kMost; distance++) {
    const auto uses = static_cast<Uses>(~distance & usage::kUsesMask);
    const uint32_t rounds = std::min(distance >> usage::kUsesBits, Ages::kOldestByRecency);
    for (size_t ranking = 0; ranking < kFrequencyScale; ranking++) {
      const int64_t coldness = usage::coldness(static_cast<Ranking>(ranking), rounds, uses);
      scales[ranking][distance] = coldness << Ages::kTimeBits;
    }
    const int64_t ticks = std::min(distance, Ages::kOldestByFrequency);
    scales[kFrequencyScale][distance] = (ticks * usage::kColdnessPerRound) << Ages::kTimeBits;
  }
  return scales;
}();

}  // namespace

const Ages::Scale& Ages::scale(Ranking ranking) const {
  return kAgeScales[by_recency() ? static_cast<size_t>(ranking) : kFrequencyScale];
}

}  // namespace cobnut
