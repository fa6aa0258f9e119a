#include "keyspace/curve/key_sample.h"

#include <algorithm>
#include <cstring>

namespace cobnut::curve {
namespace {

uint8_t sample_tag(Position position) { return static_cast<uint8_t>((position >> 32) % 255 + 1); }

}  // namespace

template <typename Accepts>
std::optional<size_t> KeySample::search(Position position, uint8_t tag, Accepts accepts) const {
  const size_t home = (position * 0x9e3779b97f4a7c15 >> 32) * slots() >> 32;
  for (size_t passed = 0; passed < kReach;) {
    const size_t from = (home + passed) % slots();
    const size_t count = std::min(kReach - passed, slots() - from);
    const auto* const found = static_cast<const uint8_t*>(memchr(&tags_[from], tag, count));
    if (found == nullptr) {
      passed += count;
      continue;
    }
    const auto slot = static_cast<size_t>(found - tags_.data());
    if (accepts(keys_[slot])) return slot;
    passed += slot - from + 1;
  }
  return std::nullopt;
}

std::optional<size_t> KeySample::find(const SampleEvent& event) const {
  return search(event.position, sample_tag(event.position), [&](const SampledKey& key) {
    return key.rank == rank_of(event.position) && key.db == static_cast<uint8_t>(event.db);
  });
}

std::optional<size_t> KeySample::add(const SampleEvent& event) {
  const auto slot = search(event.position, kFree, [](const SampledKey&) { return true; });
  if (!slot) return slot;
  tags_[*slot] = sample_tag(event.position);
  keys_[*slot] = SampledKey{.rank = rank_of(event.position), .db = static_cast<uint8_t>(event.db)};
  return slot;
}

}  // namespace cobnut::curve
