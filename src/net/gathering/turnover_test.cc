#include "net/gathering/turnover.h"

#include <doctest/doctest.h>

namespace cobnut {
namespace {

TEST_CASE("turnover: it is high only while many connections come and go") {
  Turnover turnover;
  const auto is_high_after = [&](size_t accepts, size_t clients) {
    for (size_t i = 0; i < accepts; i++) turnover.count_accept();
    turnover.tick(clients);
    return turnover.is_high();
  };
  CHECK_FALSE(is_high_after(1000, 1000));
  CHECK(is_high_after(1000, 1010));
  CHECK_FALSE(is_high_after(Turnover::kAcceptsMin - 1, 1010));
}

}  // namespace
}  // namespace cobnut
