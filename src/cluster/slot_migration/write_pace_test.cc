#include "cluster/slot_migration/write_pace.h"

#include <doctest/doctest.h>

namespace cobnut::cluster {
namespace {

constexpr int64_t kPacedLag = 4 << 20;

TEST_CASE("write pace: the target catches up at any speed, and only fast writers wait") {
  for (const int64_t target_rate : {100, 10'000, 100'000}) {  // bytes in a millisecond
    for (const int64_t write_rate : {target_rate / 3, target_rate, 20 * target_rate}) {
      WritePace pace;
      int64_t produced = kPacedLag, stored = 0, waits = 0;
      pace.note_walk(produced);
      pace.note_stored(0, 0);
      for (int64_t now_ms = 0; !pace.is_target_near() && stored < 4 * kPacedLag; now_ms++) {
        const bool is_throttled = pace.decide(now_ms);
        waits += is_throttled ? 1 : 0;
        if (!is_throttled) pace.note_writes(produced += write_rate);
        pace.note_stored(stored += target_rate, now_ms);
      }
      CHECK(pace.is_target_near());
      CHECK((waits > 0) == (write_rate >= target_rate));
    }
  }
}

TEST_CASE("write pace: nobody waits for a target that does not report, or has stalled") {
  WritePace pace;
  pace.note_writes(kPacedLag);
  CHECK_FALSE(pace.decide(0));
  CHECK(pace.is_target_near());

  pace.note_stored(0, 0);
  pace.note_writes(2 * kPacedLag);
  CHECK(pace.decide(WritePace::kStallMs));
  CHECK_FALSE(pace.decide(WritePace::kStallMs + 1));
  CHECK_FALSE(pace.is_target_near());
}

}  // namespace
}  // namespace cobnut::cluster
