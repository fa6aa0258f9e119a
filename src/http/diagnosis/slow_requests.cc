#include "http/diagnosis/slow_requests.h"

#include <algorithm>
#include <cmath>

#include "http/diagnosis/causes.h"
#include "metrics/request_report.h"
#include "metrics/wait_texts.h"

namespace cobnut::http {

std::optional<SlowRequests> recent_slow_requests(const SampleHistory& history) {
  const std::deque<Sample>& samples = history.seconds();
  const size_t recent = std::min(samples.size(), ClientWatch::kRecentLooks);
  double seconds = 0, requests = 0;
  TimeParts us;
  for (size_t i = samples.size() - recent; i < samples.size(); i++) {
    const Sample& sample = samples[i];
    seconds += sample.seconds;
    requests += sample.value("cobnut_requests_slow") * sample.seconds;
    for (const auto& [kind, rate] : sample.slow_parts)
      us.values[kind] += static_cast<uint64_t>(double{rate} * sample.seconds);
  }
  const auto count = static_cast<uint64_t>(std::llround(requests));
  if (count == 0 || us.total() == 0) return std::nullopt;
  const double mean_ms = static_cast<double>(us.total()) / 1000 / requests;
  return SlowRequests{us.largest(), count_in_words(count, "request", "requests") + " in the last " +
                                        fixed_point_text(seconds, 0) + " seconds took about " +
                                        duration_in_words(mean_ms) + ", mostly " +
                                        activity_in_words(us.largest()) + "."};
}

}  // namespace cobnut::http
