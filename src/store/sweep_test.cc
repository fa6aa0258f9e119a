#include "store/sweep.h"

#include <doctest/doctest.h>

#include <string>

namespace cobnut::store {
namespace {

// The keys of each batch, with a blank after it.
std::string batches_of(Sweep& sweep, size_t keys_max) {
  std::string batches;
  while (!sweep.is_over()) {
    for (const Sweep::Step& step : sweep.take(keys_max)) batches += step.key;
    batches += ' ';
  }
  return batches;
}

}  // namespace

TEST_CASE("O11: keys go in the order of their changes, and those that have failed last and alone") {
  Sweep sweep;
  sweep.begin(true, 5, 100);
  sweep.look_at("x", {.order = 1, .retry_state = {.failures = 1, .retry_ms = 100}}, 0);
  sweep.look_at("y", {.order = 2, .retry_state = {.failures = 1, .retry_ms = 100}}, 0);
  sweep.look_at("c", {.order = 5}, 0);
  sweep.look_at("a", {.order = 3}, 1);
  sweep.look_at("b", {.order = 4}, 0);
  SUBCASE("usually") {
    sweep.sort(false);
    CHECK(batches_of(sweep, 2) == "ab c y x ");
  }
  SUBCASE("while the oldest keep failing") {
    sweep.sort(true);
    CHECK(batches_of(sweep, 2) == "ca b y x ");
  }
}

TEST_CASE("a change that comes during a sweep overtakes none in a shard that was passed") {
  Sweep sweep;
  sweep.begin(true, 2, 100);
  sweep.look_at("a", {.order = 1, .since_number = 1}, 0);
  // Now change 3 goes into shard 0, change 4 makes "d", and change 5 deletes "b".
  sweep.look_at("d", {.order = 4, .since_number = 4}, 1);
  sweep.look_at("b", {.order = 5, .since_number = 2}, 1);
  sweep.sort(false);
  CHECK(batches_of(sweep, 10) == "ab ");
}

TEST_CASE("a sweep leaves out what is set aside or not due") {
  Sweep sweep;
  for (const bool takes_new : {false, true}) {
    sweep.begin(takes_new, 0, 100);
    sweep.look_at("new", {.since_ms = 50}, 0);
    sweep.look_at("aside", {.set_aside = "too long", .since_ms = 10}, 0);
    sweep.look_at("later", {.since_ms = 20, .retry_state = {.failures = 1, .retry_ms = 101}}, 0);
    sweep.sort(false);
    CHECK(batches_of(sweep, 10) == (takes_new ? "new " : ""));
    CHECK(sweep.next_retry_ms() == 101);
    CHECK(sweep.oldest_ms() == 20);
  }
}

}  // namespace cobnut::store
