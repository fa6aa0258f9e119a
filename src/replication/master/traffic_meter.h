// Tells light traffic from load. Each send to the replicas owes a pause, and traffic is light while
// the time between sends pays for these pauses. Spare time is saved up to a limit, so a short burst
// is still light. Times are monotonic.
#pragma once

#include <algorithm>
#include <cstdint>

namespace cobnut::replication {

class TrafficMeter {
 public:
  // Bytes are those of the change feed, where a SET of 64 bytes has about 140.
  static constexpr uint64_t kBytesMax = 8192;  // a light send has at most so many
  static constexpr uint64_t kBytesPerUs = 16;  // of a pause: about 110,000 such SETs a second
  static constexpr int64_t kPauseUsLeast = 20;
  static constexpr int64_t kSavedUsMax = 1000;

  bool is_light(uint64_t bytes, int64_t now_us) const {
    return bytes <= kBytesMax && now_us >= paid_at_us_;
  }

  // The debt is limited too, so that traffic is light again soon after a load.
  void note_send(uint64_t bytes, int64_t began_us, int64_t ended_us) {
    const int64_t pause_us = std::max(kPauseUsLeast, static_cast<int64_t>(bytes / kBytesPerUs));
    const int64_t saved_us = std::min(began_us - paid_at_us_, kSavedUsMax);
    paid_at_us_ = ended_us + std::min(pause_us - saved_us, kSavedUsMax);
  }

 private:
  int64_t paid_at_us_ = 0;  // when all pauses are paid for
};

}  // namespace cobnut::replication
