#include "metrics/request_times.h"

#include <numeric>

namespace cobnut {

uint64_t TimeParts::total() const {
  return std::accumulate(values.begin(), values.end(), uint64_t{0});
}

WaitKind TimeParts::largest() const {
  return static_cast<WaitKind>(std::ranges::max_element(values) - values.begin());
}

TimeParts TimeParts::since(const TimeParts& earlier) const {
  TimeParts grown;
  for (size_t i = 0; i < kWaitKinds; i++)
    grown.values[i] = values[i] - std::min(values[i], earlier.values[i]);
  return grown;
}

void RequestTimes::add(const TimeParts& ns, uint64_t requests) {
  if (requests == 0) return;
  const uint64_t total_ns = ns.total();
  histogram_.add(std::min(total_ns, DurationHistogram::kMostNs), requests);
  const auto* const next = std::ranges::upper_bound(kBandStartsMs, total_ns / 1'000'000);
  Band& band = bands_[static_cast<size_t>(next - kBandStartsMs.begin()) - 1];
  band.requests.add(requests);
  for (size_t i = 0; i < kWaitKinds; i++) {
    if (ns.values[i] > 0) band.ns[i].add(ns.values[i] * requests);
  }
}

void RequestTimes::clear() {
  histogram_.clear();
  for (Band& band : bands_) {
    band.requests.clear();
    for (Counter& part : band.ns) part.clear();
  }
}

void RequestTotals::add(const RequestTimes& loop) {
  durations.add(loop.histogram_);
  for (size_t band = 0; band < bands.size(); band++) {
    bands[band].requests += loop.bands_[band].requests.get();
    for (size_t i = 0; i < kWaitKinds; i++)
      bands[band].us.values[i] += loop.bands_[band].ns[i].get() / 1000;
  }
}

RequestTotals::Band RequestTotals::all() const {
  Band sum;
  for (const Band& band : bands) {
    sum.requests += band.requests;
    for (size_t i = 0; i < kWaitKinds; i++) sum.us.values[i] += band.us.values[i];
  }
  return sum;
}

}  // namespace cobnut
