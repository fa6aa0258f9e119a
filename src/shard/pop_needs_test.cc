#include "shard/pop_needs.h"

#include <doctest/doctest.h>

namespace cobnut {

TEST_CASE("a pop needs the last write to its key, and no pop") {
  PopNeeds needs;
  needs.follow(10);
  CHECK(needs.position_for(1) == 10);
  needs.note_write(1, 20);
  needs.note_write(2, 30);
  needs.note_pop(40);
  needs.follow(40);
  CHECK(needs.position_for(1) == 20);
  CHECK(needs.position_for(2) == 30);
  CHECK(needs.position_for(3) == 10);
}

TEST_CASE("all pops need a position that the shard has got without a note") {
  PopNeeds needs;
  needs.note_write(1, 20);
  needs.follow(50);
  CHECK(needs.position_for(1) == 50);
  CHECK(needs.position_for(2) == 50);
  needs.note_write(1, 60);
  needs.follow(55);  // the master has given up its unacknowledged writes
  CHECK(needs.position_for(1) == 55);
}

}  // namespace cobnut
