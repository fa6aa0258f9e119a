#include "http/sample_history.h"

#include <algorithm>
#include <functional>
#include <map>

#include "base/assert.h"

namespace cobnut::http {
namespace {

template <typename T>
void push_within(std::deque<T>& all, T item, size_t most) {
  all.push_back(std::move(item));
  if (all.size() > most) all.pop_front();
}

void keep_busiest(Sample::Calls& commands) {
  std::ranges::sort(commands, std::greater(), &Sample::Calls::value_type::second);
  commands.resize(std::min(commands.size(), Sample::kCommandsMax));
  commands.shrink_to_fit();
}

}  // namespace

void SampleHistory::add(Sample second) {
  second.serial = ++serial_;
  keep_busiest(second.commands);
  push_within(seconds_, std::move(second), kSecondsMax);
  if (serial_ % kSamplesPerMinute == 0) push_within(minutes_, mean_of_last_minute(), kMinutesMax);
}

void SampleHistory::mark(Annotation mark) { push_within(marks_, std::move(mark), kMarksMax); }

Sample SampleHistory::mean_of_last_minute() const {
  Sample mean{.serial = serial_, .time_ms = seconds_.back().time_ms};
  const auto first = seconds_.end() - kSamplesPerMinute;
  for (auto sample = first; sample != seconds_.end(); ++sample) mean.seconds += sample->seconds;
  std::map<uint16_t, float> commands, durations;
  for (auto sample = first; sample != seconds_.end(); ++sample) {
    const float weight = sample->seconds / mean.seconds;
    for (size_t i = 0; i < kSeries.size(); i++) mean.values[i] += sample->values[i] * weight;
    for (const auto& [number, calls] : sample->commands) commands[number] += calls * weight;
    for (const auto& [row, calls] : sample->durations) durations[row] += calls * weight;
  }
  mean.commands.assign(commands.begin(), commands.end());
  mean.durations.assign(durations.begin(), durations.end());
  keep_busiest(mean.commands);
  return mean;
}

double SampleHistory::last_minute(std::string_view series) const {
  const auto index = static_cast<size_t>(std::ranges::find(kSeries, series) - kSeries.begin());
  ASSERT(index < kSeries.size());
  double growth = 0;
  for (size_t i = seconds_.size() - std::min(seconds_.size(), kSamplesPerMinute);
       i < seconds_.size(); i++)
    growth += seconds_[i].values[index] * seconds_[i].seconds;
  return growth;
}

}  // namespace cobnut::http
