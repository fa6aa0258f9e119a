#include "script/script_running.h"

#include <doctest/doctest.h>

#include <string>

#include "base/clock.h"

namespace cobnut {
namespace {

TEST_CASE("SCRIPT KILL means the slow scripts, and not one that has just begun") {
  constexpr auto kKind = RunningScript::Kind::kScript;
  const std::string name = "sha";
  const int64_t now_ms = monotonic_clock_ms();
  RunningScript writer{kKind, name, {}, now_ms - 5000}, reader{kKind, name, {}, now_ms - 1000};
  RunningScript young{kKind, name, {}, now_ms + 3'600'000};  // however slow the test is
  writer.wrote = true;
  RunningScripts running;
  running.begin(writer);
  running.begin(young);
  CHECK(running.kill(kKind).starts_with("UNKILLABLE"));
  running.begin(reader);
  CHECK(running.kill(kKind).empty());
  CHECK(reader.must_end());
  CHECK(!young.must_end());
  CHECK(!writer.must_end());
}

}  // namespace
}  // namespace cobnut
