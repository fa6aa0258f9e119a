#include "persist/aof/files/swap_history.h"

#include <doctest/doctest.h>

namespace cobnut::aof {
namespace {

TEST_CASE("swap history: it undoes the swaps from a file on") {
  using Databases = std::vector<uint16_t>;
  SwapHistory swaps;
  swaps.note(2, 0, 1);
  swaps.note(2, 1, 2);
  swaps.note(5, 3, 3);
  swaps.note(5, 0, 3);
  CHECK(swaps.databases_before(6, 4) == Databases{0, 1, 2, 3});
  CHECK(swaps.databases_before(3, 4) == Databases{3, 1, 2, 0});
  CHECK(swaps.databases_before(2, 4) == Databases{3, 2, 0, 1});
  swaps.forget_before(5);
  CHECK(swaps.databases_before(1, 4) == Databases{3, 1, 2, 0});
}

}  // namespace
}  // namespace cobnut::aof
