#include "http/sample_history.h"

#include <doctest/doctest.h>

namespace cobnut::http {
namespace {

TEST_CASE("history: a minute is the mean of its seconds, by their lengths") {
  SampleHistory history;
  for (int i = 0; i < 59; i++) history.add({.seconds = 1, .values = {10}, .commands = {{3, 10}}});
  CHECK(history.minutes().empty());
  history.add({.time_ms = 7, .seconds = 41, .values = {110}, .durations = {{20, 100}}});
  REQUIRE(history.minutes().size() == 1);
  const Sample& minute = history.minutes()[0];
  CHECK(minute.time_ms == 7);
  CHECK(minute.values[0] == doctest::Approx(51));
  CHECK(minute.commands.at(0).second == doctest::Approx(5.9));
  CHECK(minute.durations.at(0).second == doctest::Approx(41));
  CHECK(history.last_minute(kSeries[0]) == doctest::Approx(5100));
}

TEST_CASE("history: a minute has its errors, and the maps that exist at its end") {
  SampleHistory history;
  for (uint64_t id = 1; id <= 58; id++) history.add({.seconds = 1, .maps = {{.id = id}}});
  history.add({.seconds = 1, .errors = {{2, 120}}, .maps = {{.id = 99, .values = {10}}}});
  history.add({.seconds = 1, .waiting = {{1, 60}}, .maps = {{.id = 99, .values = {30}}}});
  const Sample& minute = history.minutes().at(0);
  CHECK(minute.errors.at(0).second == doctest::Approx(2));
  CHECK(minute.waiting.at(0).second == doctest::Approx(1));
  REQUIRE(minute.maps.size() == 1);
  CHECK(minute.maps[0].id == 99);
  CHECK(minute.maps[0].values[0] == doctest::Approx(20));
}

TEST_CASE("history: it keeps the newest samples and the busiest commands") {
  SampleHistory history;
  for (size_t i = 0; i < (SampleHistory::kMinutesMax + 1) * 60; i++) history.add({.seconds = 1});
  Sample last{.seconds = 1};
  for (uint16_t i = 0; i < 20; i++) last.commands.emplace_back(i, i);
  history.add(last);
  CHECK(history.seconds().size() == SampleHistory::kSecondsMax);
  CHECK(history.minutes().size() == SampleHistory::kMinutesMax);
  CHECK(history.minutes().front().serial == 120);
  CHECK(history.seconds().back().commands.size() == Sample::kCommandsMax);
  CHECK(history.seconds().back().commands[0].first == 19);
}

}  // namespace
}  // namespace cobnut::http
