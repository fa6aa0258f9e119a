// The rows of INFO persistence about the archive.
#include <string>

#include "base/text.h"
#include "metrics/archive_stats.h"
#include "metrics/metric_rows.h"

namespace cobnut::metric_rows {
namespace {

template <auto kField>
Value of_archive(const Stats& stats) {
  return stats.archive.state == ArchiveState::kOff ? Value() : Value(stats.archive.*kField);
}

Value archive_state(const Stats& stats) {
  return std::string(kArchiveStateNames[static_cast<size_t>(stats.archive.state)]);
}

// An error may quote the bucket's reply, which must not begin a line of INFO.
Value archive_error(const Stats& stats) {
  if (stats.archive.state == ArchiveState::kOff) return {};
  return printable(stats.archive.error);
}

Value restored_as(const Stats& stats) {
  return stats.archive.restored_as.empty() ? Value() : Value(stats.archive.restored_as);
}

Value archive_compression_seconds(const Stats& stats) {
  if (stats.archive.state == ArchiveState::kOff) return {};
  return static_cast<double>(stats.archive.compression_us) / 1e6;
}

constexpr Metric kArchiveMetrics[] = {
    {"Persistence", "archive_state", kInfo, archive_state,
     "off, standby (not a master), starting (no base yet), ok, failing, waiting (for another "
     "server) or copy; the other fields of the archive need archive-url"},
    {"Persistence", "archive_history", kInfo, of_archive<&ArchiveStats::history>,
     "the history that this master writes to the archive"},
    {"Persistence", "archive_error", kInfo, archive_error,
     "why the archive is failing or unused, or empty"},
    {"Persistence", "restored_as", kInfo, restored_as,
     "waiting (restored, and the original may be alive) or copy (it writes to no store); other "
     "servers lack it"},
    {"Persistence", "archive_age_seconds", kGauge, of_archive<&ArchiveStats::age_s>,
     "the age of the newest restorable point; 0 if the archive has every change, and on standby"},
    {"Persistence", "archive_interval_seconds", kGauge, of_archive<&ArchiveStats::interval_s>,
     "option archive-interval, rounded up"},
    {"Persistence", "archive_held_bytes", kGauge, of_archive<&ArchiveStats::held_bytes>,
     "bytes of old AOF files that stay on the disk until the archive has them"},
    {"Persistence", "archive_sent_bytes", kCounter, of_archive<&ArchiveStats::sent_bytes>,
     "bytes sent to the archive since startup"},
    {"Persistence", "archive_compression_cpu_seconds", kCounter, archive_compression_seconds,
     "CPU time spent on compressing for the archive"},
    {"Persistence", "archive_bases", kCounter, of_archive<&ArchiveStats::bases>,
     "bases, which hold the whole data set, archived since startup"},
    {"Persistence", "archive_errors", kCounter, of_archive<&ArchiveStats::errors>,
     "failures of the archive since startup"},
    {"Persistence", "archive_gaps", kCounter, of_archive<&ArchiveStats::gaps>,
     "spans of time that the archive has given up since startup"},
};

}  // namespace

std::span<const Metric> archive_metrics() { return kArchiveMetrics; }

}  // namespace cobnut::metric_rows
