#include "http/keys/hottest_keys.h"

#include <utility>

#include "http/json.h"

namespace cobnut::http {

static_assert(KeySamples::kNameBytesMax > Json::kTextMax);

// The window does not begin with idle seconds, which would lower the rates of a new load.
void HottestKeys::add_second(KeySamples::Taken taken) {
  samples_ += taken.samples;
  seconds_.push_back(std::move(taken));
  for (; !seconds_.empty(); seconds_.pop_front()) {
    const uint64_t oldest = seconds_.front().samples;
    const bool is_needed = oldest > 0 && (samples_ - oldest) * KeySamples::kRatio < kUsesWanted;
    if (is_needed && seconds_.size() <= kSecondsMax) return;
    samples_ -= oldest;
  }
}

std::vector<CountedKey> HottestKeys::list(
    const std::function<bool(const CountedKey&)>& is_hidden) const {
  constexpr size_t kShown = 10;
  constexpr uint64_t kSamplesLeast = 5;  // any key may get fewer by chance
  std::vector<CountedKey> keys;
  for (const KeySamples::Taken& second : seconds_)
    keys.insert(keys.end(), second.hottest.begin(), second.hottest.end());
  if (is_hidden) std::erase_if(keys, is_hidden);
  keys = largest_sums(std::move(keys), kShown);
  std::erase_if(keys, [](const CountedKey& key) { return key.amount < kSamplesLeast; });
  for (CountedKey& key : keys) key.amount *= KeySamples::kRatio;
  return keys;
}

}  // namespace cobnut::http
