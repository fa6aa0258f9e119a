// What INFO, /metrics and the console tell of the archive. archive_metrics.cc explains each metric.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace cobnut {

enum class ArchiveState : uint8_t {
  kOff,
  kStandby,   // this server is no master that serves
  kStarting,  // its history has no complete base yet
  kOk,
  kFailing,  // `error` says why
  kWaiting,  // another server may own the archive; `error` names it
  kCopy,     // another server owns the archive, so this one sends nothing
};
constexpr std::array<std::string_view, 7> kArchiveStateNames = {
    "off", "standby", "starting", "ok", "failing", "waiting", "copy"};

struct ArchiveStats {
  ArchiveState state = ArchiveState::kOff;
  std::string history, error;
  // It is "waiting" or "copy" while restored data keep this server from its stores, and else empty.
  std::string restored_as;
  // The age of the newest restorable point. It is 0 while the archive has every change, and on
  // standby. A new master counts from its promotion.
  uint64_t age_s = 0;
  uint64_t interval_s = 0;  // archive-interval, rounded up
  uint64_t held_bytes = 0;  // files that only the archive still needs
  uint64_t sent_bytes = 0, bases = 0, errors = 0, gaps = 0;  // since the start
  uint64_t compression_us = 0;                               // CPU time
};

}  // namespace cobnut
