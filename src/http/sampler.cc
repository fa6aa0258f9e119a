#include "http/sampler.h"

#include <algorithm>

#include "commands/server/server_stats.h"
#include "config/option_table.h"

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

// A counter that has shrunk began anew with CONFIG RESETSTAT.
uint64_t growth(uint64_t before, uint64_t now) { return now >= before ? now - before : now; }

}  // namespace

Sampler::Sampler(Server& server, SampleHistory& history) : server_(server), history_(history) {
  for (size_t i = 0; i < kSeries.size(); i++) {
    const auto row = std::ranges::find(metric_table(), kSeries[i], &Metric::name);
    ASSERT(row != metric_table().end());
    metrics_[i] = &*row;
  }
}

void Sampler::sample(int64_t now_ms) {
  ServerStats now = gather_server_stats(server_, info_section::kDefault);
  Sample sample{.time_ms = now.wall_us / 1000,
                .seconds = static_cast<float>(std::max<int64_t>(now_ms - last_ms_, 1)) / 1000};
  for (size_t i = 0; i < kSeries.size(); i++) {
    const Metric& metric = *metrics_[i];
    const MetricValue value = metric.get(now);
    if (metric.kind == MetricKind::kCounter) {
      const uint64_t grown = growth(whole_number(metric.get(stats_)), whole_number(value));
      sample.values[i] = static_cast<float>(grown) / sample.seconds;
    } else {
      sample.values[i] = gauge(value);
    }
  }
  add_commands(sample);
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
      uint64_t count = 0;
      for (size_t i = 0; i < kBucketsPerRow; i++) count += counts.count(row * kBucketsPerRow + i);
      rows[row] += growth(std::exchange(before.rows[row], count), count);
    }
  }
  for (size_t row = 0; row < kRows; row++) {
    if (rows[row] > 0)
      sample.durations.emplace_back(row, static_cast<float>(rows[row]) / sample.seconds);
  }
  sample.durations.shrink_to_fit();
}

void Sampler::mark_events(const ServerStats& now) {
  const auto mark = [&](std::string text) { history_.mark({now.wall_us / 1000, std::move(text)}); };
  const std::string options = changed_options();
  if (last_ms_ == 0) return mark("start");
  if (!options.empty()) mark("changed: " + options);
  if (now.saves > stats_.saves) mark("saved");
  if (now.log_compactions > stats_.log_compactions) mark("log written anew");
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
