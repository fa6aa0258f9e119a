// The rows of INFO tier.
#include "metrics/metric_rows.h"

namespace cobnut::metric_rows {
namespace {

template <uint64_t TierStats::*kField>
Value of_tier(const Stats& stats) {
  return stats.tier.*kField;
}

const Metric kTierMetrics[] = {
    {"Tier", "tier_state", kInfo,
     [](const Stats& f) -> Value { return std::string(f.tier.state_name()); },
     "off, ok, full, write-error, read-error or read-timeout"},
    {"Tier", "tier_size_bytes", kGauge, of_tier<&TierStats::size_bytes>,
     "the size of the file in tier-dir"},
    {"Tier", "tier_live_bytes", kGauge, of_tier<&TierStats::live_bytes>,
     "the part of the file that is in use: keys are evicted above 80 %, and it is full at 90 %"},
    {"Tier", "tier_cold_keys", kGauge, of_tier<&TierStats::cold_keys>,
     "keys whose value is in the tier"},
    {"Tier", "tier_cold_bytes", kGauge, of_tier<&TierStats::cold_bytes>,
     "the size of the values in the tier"},
    {"Tier", "tier_memory_bytes", kGauge, of_tier<&TierStats::memory_bytes>,
     "buffers for writes and reads, which maxmemory does not count"},
    {"Tier", "tier_reads", kCounter, of_tier<&TierStats::reads>,
     "values that were read from the disk"},
    {"Tier", "tier_reads_in_place", kCounter, of_tier<&TierStats::reads_in_place>,
     "reads that held a lock stripe, so that other clients waited"},
    {"Tier", "tier_read_bytes", kCounter, of_tier<&TierStats::read_bytes>,
     "bytes read for values, in whole blocks"},
    {"Tier", "tier_read_usec", kCounter, of_tier<&TierStats::read_us>,
     "total microseconds of reads; divide by tier_reads for the mean latency"},
    {"Tier", "tier_written_bytes", kCounter, of_tier<&TierStats::written_bytes>,
     "bytes written to the file, including padding and compaction"},
    {"Tier", "tier_copied_bytes", kCounter, of_tier<&TierStats::copied_bytes>,
     "the part of tier_written_bytes that was copied to reclaim space"},
    {"Tier", "tier_read_errors", kCounter, of_tier<&TierStats::read_errors>,
     "reads that failed or had a wrong checksum, even if the second attempt worked"},
    {"Tier", "tier_read_timeouts", kCounter, of_tier<&TierStats::read_timeouts>,
     "reads that the disk did not answer in time"},
    {"Tier", "tier_write_errors", kCounter, of_tier<&TierStats::write_errors>,
     "writes that failed"},
};

}  // namespace

std::span<const Metric> tier_metrics() { return kTierMetrics; }

}  // namespace cobnut::metric_rows
