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

size_t index_of_series(std::string_view series) {
  const auto index = static_cast<size_t>(std::ranges::find(kSeries, series) - kSeries.begin());
  ASSERT(index < kSeries.size());
  return index;
}

void keep_busiest(Sample::Calls& commands) {
  std::ranges::sort(commands, std::greater(), &Sample::Calls::value_type::second);
  commands.resize(std::min(commands.size(), Sample::kCommandsMax));
  commands.shrink_to_fit();
}

using SampleCursor = std::deque<Sample>::const_iterator;

Sample::Calls mean_of_calls(SampleCursor sample, const SampleCursor& end,
                            Sample::Calls Sample::*field, float seconds) {
  std::map<uint16_t, float> means;
  for (; sample != end; ++sample) {
    for (const auto& [number, calls] : (*sample).*field)
      means[number] += calls * sample->seconds / seconds;
  }
  return {means.begin(), means.end()};
}

// The mean covers the time in which the map has existed. REQUIRES: a sample has the map.
MapSample mean_of_map(SampleCursor sample, const SampleCursor& end, uint64_t id) {
  MapSample mean{.id = id};
  float seconds = 0;
  for (; sample != end; ++sample) {
    const MapSample* const map = sample->find_map(id);
    if (map == nullptr) continue;
    seconds += sample->seconds;
    for (size_t i = 0; i < kMapSeries.size(); i++)
      mean.values[i] += map->values[i] * sample->seconds;
  }
  for (float& value : mean.values) value /= seconds;
  return mean;
}

}  // namespace

float Sample::value(std::string_view series) const { return values[index_of_series(series)]; }

const MapSample* Sample::find_map(uint64_t id) const {
  const auto map = std::ranges::find(maps, id, &MapSample::id);
  return map == maps.end() ? nullptr : &*map;
}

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
  for (auto sample = first; sample != seconds_.end(); ++sample) {
    const float weight = sample->seconds / mean.seconds;
    for (size_t i = 0; i < kSeries.size(); i++) mean.values[i] += sample->values[i] * weight;
  }
  for (const auto field : {&Sample::commands, &Sample::durations, &Sample::errors, &Sample::waiting,
                           &Sample::requests, &Sample::parts, &Sample::slow_parts})
    mean.*field = mean_of_calls(first, seconds_.end(), field, mean.seconds);
  mean.maps = seconds_.back().maps;
  for (MapSample& map : mean.maps) map = mean_of_map(first, seconds_.end(), map.id);
  keep_busiest(mean.commands);
  return mean;
}

double SampleHistory::last_minute(std::string_view series) const {
  const size_t index = index_of_series(series);
  double growth = 0;
  for (size_t i = seconds_.size() - std::min(seconds_.size(), kSamplesPerMinute);
       i < seconds_.size(); i++)
    growth += seconds_[i].values[index] * seconds_[i].seconds;
  return growth;
}

}  // namespace cobnut::http
