// What INFO, /metrics and the console tell of cold values. tier_metrics.cc and map_metrics.cc
// explain each metric.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace cobnut {

// Where several apply, the last one counts.
enum class TierState : uint8_t { kOff, kOk, kFull, kWriteError, kReadError, kReadTimeout };
constexpr std::array<std::string_view, 6> kTierStateNames = {
    "off", "ok", "full", "write-error", "read-error", "read-timeout"};

struct TierStats {
  TierState state = TierState::kOff;
  uint64_t size_bytes = 0, live_bytes = 0;
  uint64_t cold_keys = 0, cold_bytes = 0;
  uint64_t memory_bytes = 0;
  uint64_t reads = 0, reads_in_place = 0, read_bytes = 0, read_us = 0;
  uint64_t written_bytes = 0, copied_bytes = 0;
  uint64_t read_errors = 0, read_timeouts = 0, write_errors = 0;

  std::string_view state_name() const { return kTierStateNames[static_cast<size_t>(state)]; }
};

struct MapTierStats {
  uint64_t cold_keys = 0, cold_bytes = 0, tierable_bytes = 0;
};

}  // namespace cobnut
