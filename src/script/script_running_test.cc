#include "script/script_running.h"

#include <doctest/doctest.h>

#include <string>

#include "base/clock.h"

namespace cobnut {
namespace {

TEST_CASE("SCRIPT KILL without a threshold spares a script that has just begun") {
  constexpr auto kKind = RunningScript::Kind::kScript;
  const std::string name = "sha";
  const int64_t now_ms = monotonic_clock_ms();
  RunningScript writer{kKind, name, {}, now_ms - 5000}, reader{kKind, name, {}, now_ms - 1000};
  RunningScript young{kKind, name, {}, now_ms + 3'600'000};  // however slow the test is
  writer.wrote = true;
  RunningScripts running;
  running.begin(writer);
  running.begin(young);
  CHECK(running.kill(kKind, 0).starts_with("UNKILLABLE"));
  running.begin(reader);
  CHECK(running.kill(kKind, 0).empty());
  CHECK(reader.must_end());
  CHECK(!young.must_end());
  CHECK(!writer.must_end());
}

TEST_CASE("SCRIPT KILL ends the script that BUSY names, also beside a much older function") {
  const std::string name = "name";
  const int64_t now_ms = monotonic_clock_ms();
  RunningScript function{RunningScript::Kind::kFunction, name, {}, now_ms - 5000};
  RunningScript script{RunningScript::Kind::kScript, name, {}, now_ms + 3'600'000};
  script.is_busy = true;
  RunningScripts running;
  running.begin(function);
  running.begin(script);
  CHECK(running.kill(RunningScript::Kind::kScript, 1000).empty());
  CHECK(script.must_end());
  CHECK(!function.must_end());
}

}  // namespace
}  // namespace cobnut
