#include "http/keys/hottest_keys.h"

#include <doctest/doctest.h>

namespace cobnut::http {
namespace {

KeySamples::Taken second_with_key(uint64_t id, uint64_t samples) {
  return {samples, {{.id = id, .amount = samples}}};
}

TEST_CASE("hottest keys: a busy server forgets all but its latest uses") {
  constexpr uint64_t kHalf = HottestKeys::kUsesWanted / KeySamples::kRatio / 2;
  HottestKeys hottest;
  hottest.add_second(second_with_key(1, 10 * kHalf));
  hottest.add_second(second_with_key(2, kHalf));
  CHECK_EQ(hottest.list().size(), 2);
  hottest.add_second(second_with_key(2, kHalf));
  REQUIRE_EQ(hottest.list().size(), 1);
  CHECK_EQ(hottest.list()[0].amount, HottestKeys::kUsesWanted);
  CHECK_EQ(hottest.seconds(), 2);
}

TEST_CASE("hottest keys: a quiet server keeps a minute, and shows no key for a single sample") {
  HottestKeys hottest;
  hottest.add_second({});
  hottest.add_second(second_with_key(1, 10));
  hottest.add_second(second_with_key(2, 1));
  CHECK_EQ(hottest.seconds(), 2);
  for (size_t i = 2; i < HottestKeys::kSecondsMax; i++) hottest.add_second({});
  CHECK_EQ(hottest.list().size(), 1);
  hottest.add_second({});
  CHECK(hottest.list().empty());
}

}  // namespace
}  // namespace cobnut::http
