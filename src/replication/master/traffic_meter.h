// Decides whether replication traffic is light or heavy, like a token bucket. Each send to the
// replicas is charged a pause that grows with its size. Traffic is light while the idle time
// between sends covers these pauses. Unused idle time is credited up to a limit, so a short burst
// still counts as light. Times are monotonic.
#pragma once

#include <algorithm>
#include <cstdint>

namespace cobnut::replication {

class TrafficMeter {
 public:
  // -- All sizes are in bytes of the change feed, where a SET of 64 bytes takes about 140.
  static constexpr uint64_t kBytesMax = 8192;  // maximum size of a send that counts as light
  // A send is charged 1 us of pause for this many bytes. That allows about 110,000 SETs of 64 bytes
  // a second.
  static constexpr uint64_t kBytesPerUs = 16;
  static constexpr int64_t kPauseUsLeast = 20;
  static constexpr int64_t kSavedUsMax = 1000;

  bool is_light(uint64_t bytes, int64_t now_us) const {
    return bytes <= kBytesMax && now_us >= paid_at_us_;
  }

  // Charges a send its pause. The outstanding pause is capped at kSavedUsMax, so that traffic
  // counts as light again soon after heavy load ends.
  void note_send(uint64_t bytes, int64_t began_us, int64_t ended_us) {
    const int64_t pause_us = std::max(kPauseUsLeast, static_cast<int64_t>(bytes / kBytesPerUs));
    const int64_t saved_us = std::min(began_us - paid_at_us_, kSavedUsMax);
    paid_at_us_ = ended_us + std::min(pause_us - saved_us, kSavedUsMax);
  }

 private:
  int64_t paid_at_us_ = 0;  // time at which the pauses of all earlier sends have elapsed
};

}  // namespace cobnut::replication
