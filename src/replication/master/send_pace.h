// Decides when a replica gets the bytes that wait for it. A replica gets them at once, unless it is
// a *spare*: a copy in a failover group whose acknowledgement no reply waits for. A spare gets the
// changes of kGatherUs in one piece, which saves both servers packets and wake-ups.
//
//   1. A change that follows a pause of kGatherUs is sent at once. So light traffic is not delayed.
//   2. Gathered bytes leave with the first change after kGatherUs, or when they reach kBytesMax.
//   3. If no such change comes, the alarm sends them kAlarmUs after the first of them. So a spare
//      acknowledges in place of a replica that stalls, and takes its place (backup_hooks.h).
#pragma once

#include <cstdint>

namespace cobnut::replication {

class SendPace {
 public:
  static constexpr int64_t kGatherUs = 500;
  // It is so long that the alarm never rings while changes keep coming.
  static constexpr int64_t kAlarmUs = 2 * kGatherUs;
  static constexpr uint64_t kBytesMax = 64 << 10;

  enum class Step : uint8_t { kSend, kBeginGathering, kGather };

  bool is_spare() const { return is_spare_; }
  void set_spare(bool is_spare) { is_spare_ = is_spare; }
  bool is_gathering() const { return is_gathering_; }

  // Returns what to do with so many waiting bytes. The caller sets the alarm for kBeginGathering.
  Step next(uint64_t bytes, int64_t now_us) {
    const bool was_gathering = is_gathering_;
    is_gathering_ = is_spare_ && bytes > 0 && bytes < kBytesMax && now_us - sent_us_ < kGatherUs;
    if (is_gathering_) return was_gathering ? Step::kGather : Step::kBeginGathering;
    if (bytes > 0) sent_us_ = now_us;
    return Step::kSend;
  }

 private:
  int64_t sent_us_ = 0;  // monotonic
  bool is_spare_ = false;
  bool is_gathering_ = false;
};

}  // namespace cobnut::replication
