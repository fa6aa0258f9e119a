#include "keyspace/eviction/line_filter.h"

#include <doctest/doctest.h>

#include <random>

namespace cobnut {
namespace {

Line line_by_chance(std::mt19937& random) {
  Line line{};
  for (uint32_t i = 0; i < kLineSlots; i++) {
    if (random() % 8 == 0) continue;
    line.set(i, false, static_cast<uint8_t>(random()), static_cast<uint8_t>(random()),
             static_cast<Handle>(random()));
  }
  return line;
}

}  // namespace

TEST_CASE("the filter of a line drops no key that is at the bar") {
  std::mt19937 random(1);
  for (int round = 0; round < 20'000; round++) {
    const Ages ages(round % 2 ? Favour::kRecency : Favour::kFrequency,
                    static_cast<uint32_t>(random()));
    Bar bar{.ranking = static_cast<Ranking>(round % 3), .salt = static_cast<uint8_t>(random())};
    const Ages::Scale& scale = ages.scale(bar.ranking);
    const int64_t coldness = scale[random() % scale.size()];
    const bool has_time = round % 5 == 0;  // then a key of that age may have an earlier time
    bar.least_rank = bar.rank(coldness + (has_time ? 1 : 0), static_cast<uint8_t>(random()));
    const auto always_from = static_cast<uint32_t>(64 + random() % 128);
    const Line line = line_by_chance(random);

    uint32_t at_bar = 0, always = 0;
    for_bits(line.present(), [&](uint32_t i) {
      const uint32_t distance = ages.distance(line.eviction[i]);
      const int64_t most = scale[distance] + (has_time ? Ages::kTimeMask : 0);
      at_bar |= uint32_t{bar.rank(most, line.tags[i]) >= bar.least_rank} << i;
      always |= uint32_t{distance >= always_from} << i;
    });
    const uint32_t cold =
        LineFilter::by_age(bar, ages, always_from).cold_slots(line) & line.present();
    REQUIRE(((at_bar | always) & ~cold) == 0);
    const bool is_exact = ages.favour() == Favour::kFrequency || bar.ranking == Ranking::kRecency;
    if (is_exact && coldness < scale.back()) REQUIRE(cold == (at_bar | always));
  }
}

TEST_CASE("the filter of a line goes by tags where all keys are equally cold") {
  std::mt19937 random(2);
  for (int round = 0; round < 2000; round++) {
    const Bar bar{.least_rank = round % 256, .salt = static_cast<uint8_t>(random())};
    const Line line = line_by_chance(random);
    uint32_t at_bar = 0, expiring = 0;
    for_bits(line.present(), [&](uint32_t i) {
      at_bar |= uint32_t{bar.rank(0, line.tags[i]) >= bar.least_rank} << i;
      expiring |= uint32_t{(line.eviction[i] & kTtlBit) != 0} << i;
    });
    REQUIRE((LineFilter::by_tag(bar).cold_slots(line) & line.present()) == at_bar);
    REQUIRE((LineFilter().cold_slots(line) & line.present()) == line.present());
    REQUIRE(expiring_keys(line) == expiring);
  }
}

}  // namespace cobnut
