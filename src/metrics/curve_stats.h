// The hit ratio over memory, as MEMORY CURVE, /metrics and the console show it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace cobnut {

constexpr std::array<double, 5> kCurveFactors = {0.25, 0.5, 1, 2, 4};  // times the limit
constexpr size_t kCurvePoints = kCurveFactors.size();
constexpr size_t kMeasuredPoint = 2;

struct CurvePoint {
  uint64_t bytes = 0, keys = 0;     // One is the limit. The other follows from the mean size.
  std::optional<double> hit_ratio;  // nothing: not known yet
};

struct CurveStats {
  std::string map;  // empty: the curve of maxmemory
  bool limits_keys = false;
  std::array<CurvePoint, kCurvePoints> points;
  uint64_t overhead_bytes = 0;
  uint64_t lost_events = 0;
};

}  // namespace cobnut
