#include "shard/pop_needs.h"

#include <doctest/doctest.h>

namespace cobnut {

TEST_CASE("a pop needs the last write to its key, and no pop") {
  PopNeeds needs;
  needs.follow(10);
  CHECK(needs.position_for(1, {}) == 10);
  needs.note_write(1, 20);
  needs.note_write(2, 30);
  needs.note_pop(40);
  needs.follow(40);
  CHECK(needs.position_for(1, {}) == 20);
  CHECK(needs.position_for(2, {}) == 30);
  CHECK(needs.position_for(3, {}) == 10);
}

TEST_CASE("all pops need a position that the shard has got without a note") {
  PopNeeds needs;
  needs.note_write(1, 20);
  needs.follow(50);
  CHECK(needs.position_for(1, {}) == 50);
  CHECK(needs.position_for(2, {}) == 50);
  needs.note_write(1, 60);
  needs.follow(55);  // the master has given up its unacknowledged writes
  CHECK(needs.position_for(1, {}) == 55);
}

TEST_CASE("a pop needs a push at the other end only if it may have taken from it") {
  PopNeeds needs;
  needs.note_push(1, {Event::kLpush, 100}, 10, 0);
  needs.note_push(1, {Event::kLpush, 2}, 20, 0);
  needs.note_push(1, {Event::kLpush, 3}, 30, 0);
  CHECK(needs.position_for(1, {Event::kLpush, 105}) == 0);
  CHECK(needs.position_for(1, {Event::kLpush, 104}) == 10);
  CHECK(needs.position_for(1, {Event::kLpush, 5}) == 10);
  CHECK(needs.position_for(1, {Event::kLpush, 4}) == 30);
  CHECK(needs.position_for(1, {Event::kRpush, 105}) == 30);
  CHECK(needs.position_for(1, {}) == 30);

  needs.note_push(1, {Event::kLpush, 1}, 40, 10);
  CHECK(needs.position_for(1, {Event::kLpush, 6}) == 0);
  CHECK(needs.position_for(1, {Event::kLpush, 5}) == 30);
  CHECK(needs.position_for(1, {Event::kLpush, 0}) == 40);

  needs.note_push(1, {Event::kRpush, 1}, 50, 10);
  CHECK(needs.position_for(1, {Event::kLpush, 200}) == 50);
  CHECK(needs.position_for(1, {Event::kRpush, 200}) == 40);
  needs.note_write(1, 60);
  CHECK(needs.position_for(1, {Event::kRpush, 200}) == 60);
}

}  // namespace cobnut
