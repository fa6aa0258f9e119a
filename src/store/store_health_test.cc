#include "store/store_health.h"

#include <doctest/doctest.h>

namespace cobnut::store {

TEST_CASE("O11: five failed requests make an outage of their side, and one key makes none") {
  using enum StoreHealth::Operation;
  StoreHealth health("m:*");
  for (int i = 0; i < 20; i++) health.note_failure(StoreHealth::kWrites, kSameKey, "bad key");
  CHECK(health.outage(StoreHealth::kWrites).empty());
  for (int i = 0; i < 5; i++) {
    CHECK(health.outage(StoreHealth::kLoads).empty());
    health.note_failure(StoreHealth::kLoads, kRequest, "away");
  }
  CHECK(health.outage(StoreHealth::kLoads) == "away");
  CHECK(health.outage(StoreHealth::kWrites).empty());
  health.note_success(StoreHealth::kLoads, kRequest);
  CHECK(health.outage(StoreHealth::kLoads).empty());
}

}  // namespace cobnut::store
