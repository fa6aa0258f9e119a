#include "base/backoff.h"

#include <doctest/doctest.h>

namespace cobnut {
namespace {

TEST_CASE("a backoff doubles from its first pause to its longest, until it is reset") {
  Backoff backoff(100, 500);
  CHECK(backoff.pause() == 0);
  for (const int64_t pause : {100, 200, 400, 500, 500}) {
    CHECK(backoff.next() == pause);
    CHECK(backoff.grow() == pause);
    CHECK(backoff.pause() == pause);
    CHECK(backoff.is_longest() == (pause == 500));
  }
  backoff.reset();
  CHECK(backoff.grow() == 100);
  backoff.reset(150);
  CHECK(backoff.grow() == 300);
}

TEST_CASE("a backoff tells its pause after any number of failures") {
  const Backoff backoff(10, 1000, 4);
  CHECK(backoff.after(0) == 0);
  CHECK(backoff.after(1) == 10);
  CHECK(backoff.after(4) == 640);
  CHECK(backoff.after(UINT64_MAX) == 1000);
}

}  // namespace
}  // namespace cobnut
