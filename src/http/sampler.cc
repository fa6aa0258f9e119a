#include "http/sampler.h"

#include <algorithm>
#include <span>

#include "base/text.h"
#include "commands/server/server_stats.h"
#include "config/option_table.h"
#include "server_state/flush_log.h"

namespace cobnut::http {
namespace {

uint64_t whole_number(const MetricValue& value) {
  if (const auto* number = std::get_if<uint64_t>(&value)) return *number;
  const auto* number = std::get_if<int64_t>(&value);
  return number != nullptr && *number > 0 ? static_cast<uint64_t>(*number) : 0;
}

float gauge(const MetricValue& value) {
  const auto* ratio = std::get_if<double>(&value);
  return ratio != nullptr ? static_cast<float>(*ratio) : static_cast<float>(whole_number(value));
}

// A counter that has shrunk was cleared by CONFIG RESETSTAT.
uint64_t growth(uint64_t before, uint64_t now) { return now >= before ? now - before : now; }

float counter_growth(const MetricValue& before, const MetricValue& now) {
  const auto* const first = std::get_if<double>(&before);
  const auto* const last = std::get_if<double>(&now);
  if (first != nullptr && last != nullptr) return static_cast<float>(std::max(*last - *first, 0.0));
  return static_cast<float>(growth(whole_number(before), whole_number(now)));
}

uint64_t count_in_row(const DurationCounts& counts, size_t row) {
  uint64_t count = 0;
  for (size_t i = 0; i < kBucketsPerRow; i++) count += counts.count(row * kBucketsPerRow + i);
  return count;
}

// Pairs of an index and its count, divided by `divisor`, for the counts that are not 0.
Sample::Calls sparse_counts(std::span<const uint64_t> counts, float divisor) {
  Sample::Calls pairs;
  for (size_t i = 0; i < counts.size(); i++) {
    if (counts[i] > 0) pairs.emplace_back(i, static_cast<float>(counts[i]) / divisor);
  }
  return {pairs.begin(), pairs.end()};  // without spare capacity
}

}  // namespace

Sampler::Sampler(Server& server, SampleHistory& history) : server_(server), history_(history) {
  for (size_t i = 0; i < kSeries.size(); i++) {
    const auto row = std::ranges::find(metric_table(), kSeries[i], &Metric::name);
    ASSERT(row != metric_table().end());
    metrics_[i] = &*row;
  }
  for (size_t i = 0; i < kMapSeries.size(); i++) {
    for (const MapMetric& metric : map_metrics()) {
      if (metric.name == kMapSeries[i]) map_metrics_[i] = &metric;
    }
    ASSERT(map_metrics_[i] != nullptr);
  }
}

void Sampler::sample(int64_t now_ms, const ClientImpact& impact) {
  ServerStats now = gather_server_stats(server_, info_section::kDefault | info_section::kRequests);
  Sample sample{.time_ms = now.wall_us / 1000,
                .seconds = static_cast<float>(std::max<int64_t>(now_ms - last_ms_, 1)) / 1000};
  for (size_t i = 0; i < kSeries.size(); i++) {
    const Metric& metric = *metrics_[i];
    const MetricValue value = metric.get(now);
    if (metric.kind == MetricKind::kCounter) {
      sample.values[i] = counter_growth(metric.get(stats_), value) / sample.seconds;
    } else {
      sample.values[i] = gauge(value);
    }
  }
  sample.errors = sparse_counts(impact.errors, impact.seconds);
  sample.waiting = sparse_counts(impact.waiting, 1);
  add_commands(sample);
  if (stats_.requests && now.requests) add_requests(*stats_.requests, *now.requests, sample);
  add_maps(now, sample);
  mark_events(now);
  if (last_ms_ != 0) history_.add(std::move(sample));
  stats_ = std::move(now);
  last_ms_ = now_ms;
}

// Only the histograms of commands that ran in this second are added up.
void Sampler::add_commands(Sample& sample) {
  std::array<uint64_t, kRows> rows{};
  for (const CommandSpec* spec : used_commands(server_)) {
    const auto number = static_cast<uint16_t>(spec->number);
    uint64_t calls = 0;
    for (const LoopStats& loop : server_.stats) {
      if (const CommandStats* const stats = loop.find(number)) calls += stats->calls.get();
    }
    if (calls == 0) {
      commands_.erase(number);
      continue;
    }
    Counted& before = commands_[number];
    if (calls == before.calls) continue;
    if (calls < before.calls) before = {};
    sample.commands.emplace_back(number, static_cast<float>(calls - before.calls) / sample.seconds);
    before.calls = calls;
    DurationCounts counts;
    gather_durations(server_, *spec, counts);
    for (size_t row = 0; row < kRows; row++) {
      const uint64_t count = count_in_row(counts, row);
      rows[row] += growth(std::exchange(before.rows[row], count), count);
    }
  }
  sample.durations = sparse_counts(rows, sample.seconds);
}

void Sampler::add_requests(const RequestTotals& before, const RequestTotals& now, Sample& sample) {
  const auto growth_of_parts = [&](const TimeParts& first, TimeParts last) {
    for (size_t i = 0; i < kWaitKinds; i++)
      last.values[i] = growth(first.values[i], last.values[i]);
    return sparse_counts(last.values, sample.seconds);
  };
  std::array<uint64_t, kRows> rows{};
  for (size_t row = 0; row < kRows; row++)
    rows[row] = growth(count_in_row(before.durations, row), count_in_row(now.durations, row));
  sample.requests = sparse_counts(rows, sample.seconds);
  sample.parts = growth_of_parts(before.all().us, now.all().us);
  sample.slow_parts = growth_of_parts(before.slow().us, now.slow().us);
}

void Sampler::add_maps(const ServerStats& now, Sample& sample) {
  std::erase_if(map_ids_, [&](const auto& known) {
    return std::ranges::find(now.maps, known.first, &MapStats::name) == now.maps.end();
  });
  sample.maps.reserve(now.maps.size());
  for (const MapStats& map : now.maps) {
    const auto before = std::ranges::find(stats_.maps, map.name, &MapStats::name);
    const bool is_new = before == stats_.maps.end();
    if (is_new) map_ids_[map.name] = ++last_map_id_;
    MapSample& taken = sample.maps.emplace_back(MapSample{.id = id_of_map(map.name)});
    for (size_t i = 0; i < kMapSeries.size(); i++) {
      const MapMetric& metric = *map_metrics_[i];
      const uint64_t value = metric.get(map).value_or(0);
      const uint64_t earlier = is_new ? 0 : metric.get(*before).value_or(0);
      taken.values[i] = metric.kind == MetricKind::kCounter
                            ? static_cast<float>(growth(earlier, value)) / sample.seconds
                            : static_cast<float>(value);
    }
  }
}

void Sampler::mark_events(const ServerStats& now) {
  const auto mark = [&](std::string text) { history_.mark({now.wall_us / 1000, std::move(text)}); };
  const std::string options = changed_options();
  if (last_ms_ == 0) return mark("start");
  for (FlushLog::Entry& flush : flush_log().read(flush_position_))
    history_.mark({flush.time_ms, std::move(flush.text)});
  if (!options.empty()) mark("changed: " + options);
  if (now.saves > stats_.saves) mark("saved");
  if (now.log_compactions > stats_.log_compactions) mark("AOF rewritten");
  if (now.replica.has_value() != stats_.replica.has_value())
    mark(now.replica ? "became a replica" : "became a master");
}

// Their names between commas. A value may be a secret.
std::string Sampler::changed_options() {
  const uint64_t version = server_.options.version();
  if (std::exchange(options_version_, version) == version) return {};
  const Options& now = server_.options.current();
  std::vector<std::string> names;
  for (const Option& option : option_table()) {
    if (option_text(now, option) != option_text(options_, option)) names.emplace_back(option.name);
  }
  options_ = now;
  return join(names, ", ");
}

}  // namespace cobnut::http
