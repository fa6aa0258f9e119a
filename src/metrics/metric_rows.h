// What the files with rows of metric_table() share.
#pragma once

#include <cstdint>
#include <span>
#include <type_traits>

#include "metrics/metric_table.h"

namespace cobnut::metric_rows {

using enum MetricKind;
using Stats = ServerStats;
using Value = MetricValue;

inline Value zero(const Stats&) { return uint64_t{0}; }

template <typename T>
Value value_of(const T& value) {
  if constexpr (std::is_same_v<T, bool>) {
    return uint64_t{value};
  } else {
    return value;
  }
}

template <auto kField>
Value field(const Stats& stats) {
  return value_of(stats.*kField);
}

std::span<const Metric> replication_rows();  // the section "Replication" of INFO
std::span<const Metric> search_rows();       // the section "Search"
std::span<const Metric> settings_metrics();  // a part of the section "Server"
std::span<const Metric> tier_metrics();      // the section "Tier"
std::span<const Metric> failover_metrics();  // the section "Failover"
std::span<const Metric> request_metrics();   // the section "Requests"
std::span<const Metric> archive_metrics();   // the end of the section "Persistence"

}  // namespace cobnut::metric_rows
