// The keys that commands have used most of late. The window has the fewest whole seconds that hold
// enough samples. So a busy server shows a change soon, and a quiet one still has a useful list.
// Owner: the thread of the HTTP port.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <vector>

#include "server_state/hot_keys/samples.h"

namespace cobnut::http {

class HottestKeys {
 public:
  // A key with 1 % of so many uses has 312 samples, and a standard error of 6 %.
  static constexpr uint64_t kUsesWanted = 2'000'000;
  static constexpr size_t kSecondsMax = 60;

  void add_second(KeySamples::Taken taken);

  // The amounts are estimated uses in the window. The hottest key comes first.
  std::vector<CountedKey> list(const std::function<bool(const CountedKey&)>& is_hidden = {}) const;
  // Returns the estimated uses of all keys in the window.
  uint64_t uses() const { return samples_ * KeySamples::kRatio; }
  size_t seconds() const { return seconds_.size(); }

 private:
  std::deque<KeySamples::Taken> seconds_;
  uint64_t samples_ = 0;
};

}  // namespace cobnut::http
