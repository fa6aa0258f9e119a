#include "executor/mirror/sync_delivery.h"

#include <doctest/doctest.h>

namespace cobnut {

TEST_CASE("X11: a MAP.SYNC is undelivered until a query has carried it, or it is max-stale old") {
  SyncDelivery syncs;
  SyncDelivery::Conditions now{.trusts_record = true, .now_us = 5000, .max_stale_ms = 10};
  CHECK(!syncs.undelivered_us(now));
  syncs.note_sync(4000);
  syncs.note_sync(3000);
  syncs.note_delivered(3000);
  CHECK(syncs.undelivered_us(now) == 4000);
  SUBCASE("it is carried") { syncs.note_delivered(4000); }
  SUBCASE("it is old") { now.now_us = 15'000; }
  CHECK(!syncs.undelivered_us(now));
}

TEST_CASE("X11: a new role takes over a recorded MAP.SYNC, and assumes one until it has an age") {
  SyncDelivery syncs;
  SyncDelivery::Conditions now{.role_epoch = 1, .now_us = 5000, .max_stale_ms = 10};
  SUBCASE("with a record") { now.has_record = true; }
  SUBCASE("without") {}
  CHECK(syncs.undelivered_us(now) == 5000);
  now.now_us = 6000;
  now.trusts_record = true;
  CHECK(syncs.undelivered_us(now).has_value() == now.has_record);
}

}  // namespace cobnut
