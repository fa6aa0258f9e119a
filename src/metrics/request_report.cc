#include "metrics/request_report.h"

#include "base/format.h"
#include "base/numbers.h"
#include "metrics/metric_table.h"
#include "metrics/wait_texts.h"

namespace cobnut {
namespace {

// Such as "98 % waiting for a store, 2 % executing". The largest part comes first.
std::string shares_in_words(TimeParts parts) {
  const auto total = static_cast<double>(parts.total());
  std::string text;
  for (WaitKind kind = parts.largest(); parts[kind] > 0; kind = parts.largest()) {
    const double percent = 100 * static_cast<double>(parts[kind]) / total;
    if (percent < 1) break;
    text += (text.empty() ? "" : ", ") + fixed_point_text(percent, 0) + " % ";
    text += activity_in_words(kind);
    parts[kind] = 0;
  }
  return text;
}

std::string band_line(const RequestTotals& totals, size_t index) {
  const RequestTotals::Band& band = totals.bands[index];
  const bool is_last = index + 1 == kBandStartsMs.size();
  const std::string end =
      is_last ? " ms or longer" : formatted(" to {} ms", kBandStartsMs[index + 1]);
  const double mean_us = static_cast<double>(band.us.total()) / static_cast<double>(band.requests);
  return formatted("- {} took {}{}, on average {}: {}.\n", band.requests, kBandStartsMs[index], end,
                   duration_in_words(mean_us / 1000), shares_in_words(band.us));
}

}  // namespace

std::string request_info_lines(const RequestTotals& totals) {
  std::string lines = "request_percentiles_usec";
  char separator = ':';
  for (const double percent : {50.0, 99.0, 99.9}) {
    lines += separator + ("p" + format_double(percent)) + "=";
    lines += fixed_point_text(totals.durations.percentile(percent) / 1000, 3);
    separator = ',';
  }
  lines += "\r\n";
  const TimeParts all = totals.all().us;
  for (size_t i = 0; i < kWaitKinds; i++) {
    if (all.values[i] == 0) continue;
    lines += formatted("request_part_{}:usec={},slow_usec={}\r\n", kWaitTexts[i].label,
                       all.values[i], totals.slow().us.values[i]);
  }
  return lines;
}

// The advice is for the slowest band that has requests.
std::string request_report(const RequestTotals& totals) {
  std::string lines, advice;
  for (size_t index = totals.bands.size() - 1; index > 0; index--) {
    const RequestTotals::Band& band = totals.bands[index];
    if (band.requests == 0) continue;
    lines += band_line(totals, index);
    if (!advice.empty()) continue;
    const WaitKind largest = band.us.largest();
    advice =
        "The slowest were mostly " + activity_in_words(largest) + ". " + wait_text(largest).advice;
  }
  if (lines.empty()) return {};
  return formatted(
      "From arrival to reply, of {} requests since the start or CONFIG RESETSTAT:\n\n{}\n{}\n",
      totals.all().requests, lines, advice);
}

std::string duration_in_words(double ms) {
  if (ms >= 1000) return fixed_point_text(ms / 1000, 1) + " s";
  return fixed_point_text(ms, ms < 10 ? 1 : 0) + " ms";
}

}  // namespace cobnut
