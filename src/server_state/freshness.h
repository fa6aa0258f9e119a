// Whether the keys of a followed map are fresh enough to be served (rule F4 of
// src/store/FOLLOW.md). The follower extends the time, and each request compares it with its own
// clock. So the gate shuts by itself when the follower, the store or the whole process stalls.
//
// One thread writes, and any thread reads. Times are monotonic.
#pragma once

#include <atomic>
#include <cstdint>
#include <utility>

namespace cobnut {

class Freshness {
 public:
  // REQUIRES: the clock was read after the request came.
  bool is_fresh(uint64_t role_epoch, int64_t now_ms) const {
    return role_epoch_.load() == role_epoch && now_ms < until_ms();
  }
  int64_t until_ms() const { return as_of_ms_.load() + max_stale_ms.load(); }
  // Returns true once each time the bound passes. REQUIRES: the callers exclude each other.
  bool has_just_lapsed(int64_t now_ms) {
    const int64_t as_of_ms = as_of_ms_.load();
    return now_ms >= as_of_ms + max_stale_ms.load() &&
           std::exchange(lapsed_ms_, as_of_ms) != as_of_ms;
  }
  // Memory shows each commit from before this time. REQUIRES: in a new role epoch, shut() came
  // first.
  void extend(uint64_t role_epoch, int64_t as_of_ms) {
    as_of_ms_.store(as_of_ms);
    role_epoch_.store(role_epoch);
  }
  void shut() { role_epoch_.store(kNoRoleEpoch); }

  std::atomic<int64_t> max_stale_ms{0};  // MAP.SET may change it

 private:
  static constexpr int64_t kNever = INT64_MIN;
  static constexpr uint64_t kNoRoleEpoch = UINT64_MAX;

  std::atomic<uint64_t> role_epoch_{kNoRoleEpoch};
  std::atomic<int64_t> as_of_ms_{kNever};
  int64_t lapsed_ms_ = kNever;
};

}  // namespace cobnut
