#include "replication/master/traffic_meter.h"

#include <doctest/doctest.h>

namespace cobnut::replication {
namespace {

struct MeteredSends {
  // Returns how many were light. Each send takes 10 us.
  int send(int count, uint64_t bytes, int64_t pause_us) {
    int light = 0;
    for (int i = 0; i < count; i++) {
      const int64_t began_us = now_us + pause_us;
      if (meter.is_light(bytes, began_us)) light++;
      now_us = began_us + 10;
      meter.note_send(bytes, began_us, now_us);
    }
    return light;
  }

  TrafficMeter meter;
  int64_t now_us = 1'000'000;
};

TEST_CASE_FIXTURE(MeteredSends, "traffic meter: steady writes and short bursts are light") {
  CHECK(send(1000, 140, TrafficMeter::kPauseUsLeast) == 1000);
  CHECK(send(10, 140, 0) == 10);
  CHECK(send(1, TrafficMeter::kBytesMax + 1, 1'000'000) == 0);
}

TEST_CASE_FIXTURE(MeteredSends, "traffic meter: a load is noticed soon, and forgotten soon") {
  SUBCASE("many sends") { CHECK(send(10'000, 140, 2) < 100); }
  SUBCASE("many bytes") { CHECK(send(10'000, 4000, 50) < 10); }
  CHECK(send(1, 140, TrafficMeter::kSavedUsMax) == 1);
}

}  // namespace
}  // namespace cobnut::replication
