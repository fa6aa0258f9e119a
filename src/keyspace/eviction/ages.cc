#include "keyspace/eviction/ages.h"

namespace cobnut {
namespace {

constexpr size_t kFrequencyScale = 3;  // it follows those of the rankings

constexpr auto kAgeScales = [] {
  std::array<Ages::Scale, kFrequencyScale + 1> scales{};
  for (uint32_t distance = 0; distance <= Ages::kMost; distance++) {
    const auto uses = static_cast<Uses>(~distance & usage::kUsesMask);
    for (size_t ranking = 0; ranking < kFrequencyScale; ranking++) {
      scales[ranking][distance] = static_cast<uint16_t>(
          usage::coldness(static_cast<Ranking>(ranking), distance >> usage::kUsesBits, uses));
    }
    scales[kFrequencyScale][distance] = static_cast<uint16_t>(distance * usage::kColdnessPerRound);
  }
  return scales;
}();

}  // namespace

const Ages::Scale& Ages::scale(Ranking ranking) const {
  return kAgeScales[by_recency() ? static_cast<size_t>(ranking) : kFrequencyScale];
}

}  // namespace cobnut
