#include "metrics/duration_histogram.h"

#include <algorithm>
#include <cmath>

namespace cobnut {

void DurationHistogram::clear() {
  for (Counter& count : counts_) count.clear();
}

void DurationCounts::add(const DurationHistogram& histogram) {
  for (size_t i = 0; i < counts_.size(); i++) {
    const uint64_t count = histogram.counts_[i].get();
    if (count == 0) [[likely]]
      continue;
    counts_[i] += count;
    total_ += count;
  }
}

double DurationCounts::percentile(double percent) const {
  if (total_ == 0) return 0;
  const double wanted = percent / 100 * static_cast<double>(total_);
  const auto rank = std::clamp<uint64_t>(static_cast<uint64_t>(std::ceil(wanted)), 1, total_);
  uint64_t seen = 0;
  for (size_t i = 0; i < counts_.size(); i++) {
    seen += counts_[i];
    if (seen >= rank) return static_cast<double>(DurationHistogram::bucket_end(i));
  }
  return static_cast<double>(DurationHistogram::kMostNs);
}

std::vector<std::pair<uint64_t, uint64_t>> DurationCounts::cumulative_usec() const {
  constexpr uint64_t kFirstNs = 1024;
  // Precision of Redis's histogram. Each limit is reported as the end of its step there.
  constexpr unsigned kDigitBits = 7;
  std::vector<std::pair<uint64_t, uint64_t>> steps;
  uint64_t seen = 0, told = 0;
  size_t next = 0;
  for (uint64_t limit = kFirstNs; next < counts_.size(); limit *= 2) {
    for (; next < counts_.size() && DurationHistogram::bucket_end(next) < limit; next++)
      seen += counts_[next];
    if (seen == told) continue;
    steps.emplace_back((limit + (limit >> kDigitBits) - 1) / 1000, seen);
    told = seen;
  }
  return steps;
}

}  // namespace cobnut
