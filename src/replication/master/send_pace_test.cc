#include "replication/master/send_pace.h"

#include <doctest/doctest.h>

namespace cobnut::replication {
namespace {

using enum SendPace::Step;
constexpr int64_t kStartUs = 1'000'000;

SendPace spare_after_send() {
  SendPace pace;
  pace.set_spare(true);
  CHECK(pace.next(100, kStartUs) == kSend);
  return pace;
}

TEST_CASE("send pace: only a spare gathers, and only soon after a send") {
  SendPace pace = spare_after_send();
  CHECK(pace.next(100, kStartUs + 1) == kBeginGathering);
  CHECK(pace.next(200, kStartUs + SendPace::kGatherUs - 1) == kGather);
  CHECK(pace.next(300, kStartUs + SendPace::kGatherUs) == kSend);
  CHECK(pace.next(100, kStartUs + 2 * SendPace::kGatherUs) == kSend);
  pace.set_spare(false);
  CHECK(pace.next(100, kStartUs + 2 * SendPace::kGatherUs) == kSend);
}

TEST_CASE("send pace: gathered bytes leave when they are many, or when replies wait for them") {
  SendPace pace = spare_after_send();
  CHECK(pace.next(SendPace::kBytesMax - 1, kStartUs) == kBeginGathering);
  CHECK(pace.next(SendPace::kBytesMax, kStartUs) == kSend);
  CHECK(pace.next(100, kStartUs) == kBeginGathering);
  pace.set_spare(false);
  CHECK(pace.next(100, kStartUs) == kSend);
  CHECK(!pace.is_gathering());
}

TEST_CASE("send pace: no byte waits for longer than the alarm, which steady changes never ring") {
  for (int64_t gap_us = 1; gap_us < 3 * SendPace::kAlarmUs; gap_us += 7) {
    SendPace pace = spare_after_send();
    int64_t rings_us = INT64_MAX;
    for (int64_t now_us = kStartUs + gap_us; now_us < kStartUs + 20'000; now_us += gap_us) {
      REQUIRE(now_us <= rings_us);
      if (pace.next(100, now_us) == kBeginGathering) rings_us = now_us + SendPace::kAlarmUs;
    }
    CHECK((rings_us == INT64_MAX || pace.next(100, rings_us) == kSend));
  }
}

}  // namespace
}  // namespace cobnut::replication
