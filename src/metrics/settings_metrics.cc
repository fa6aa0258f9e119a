// The rows of INFO server that are about the configuration.
#include "metrics/metric_rows.h"

namespace cobnut::metric_rows {
namespace {

const Metric kSettingsMetrics[] = {
    {"Server", "config_file", kInfo, field<&Stats::config_file>,
     "path of the configuration file; empty: none"},
    {"Server", "settings_version", kInfo, field<&Stats::settings_version>,
     "epoch and serial number of the kept settings; empty without keep-settings"},
    {"Server", "settings_kept", kGauge, field<&Stats::settings_kept>,
     "users, maps and options whose changes keep-settings keeps"},
    {"Server", "settings_unapplied", kGauge, field<&Stats::settings_unapplied>,
     "kept settings that are not in force here; CONFIG ORIGINS says why"},
    {"Server", "settings_digests", kInfo, field<&Stats::settings_digests>,
     "equal on nodes of a cluster with the same users, maps, maxmemory and shared options; 0 "
     "outside of a cluster"},
};

}  // namespace

std::span<const Metric> settings_metrics() { return kSettingsMetrics; }

}  // namespace cobnut::metric_rows
