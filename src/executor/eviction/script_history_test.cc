// Which kinds of script calls a full map admits.
#include "executor/eviction/script_history.h"

#include <doctest/doctest.h>

namespace cobnut {
namespace {

struct MapWithHistory {
  static constexpr int64_t kLimit = 1000;

  // Makes up to `most` equal calls, and returns how many were admitted.
  int calls(const ScriptKind& kind, const ScriptUse& use, int most = 100'000) {
    int admitted = 0;
    for (; admitted < most && history.admits(kind, size); admitted++)
      history.record(kind, use, size += use.growth);
    return admitted;
  }

  ScriptHistory history{kLimit, 1};
  int64_t size = kLimit;
};

constexpr ScriptKind kAddsJob{true, 1, 1, 1}, kFetchesJob{true, 1, 1, 2}, kEndsJob{true, 1, 1, 3};

TEST_CASE("script history: only the kind that has grown the map is refused") {
  MapWithHistory map;
  CHECK(map.calls(kAddsJob, {.growth = 1}) == ScriptHistory::kAddedUnits);
  CHECK(map.calls(kFetchesJob, {}, 100) == 100);
  CHECK(map.calls(kEndsJob, {.growth = -1, .taken = 1}, 3) == 3);
  CHECK(map.calls(kAddsJob, {.growth = 1}) == 0);
}

TEST_CASE("script history: a kind that gives back what it adds is never refused") {
  MapWithHistory map;
  for (int i = 0; i < 100; i++) {
    CHECK(map.calls(kAddsJob, {.growth = 3}, 1) == 1);
    CHECK(map.calls(kAddsJob, {.growth = -3}, 1) == 1);
  }
}

TEST_CASE("script history: a worker may add a unit for each job, up to the limit") {
  MapWithHistory map;
  CHECK(map.calls(kFetchesJob, {.growth = 1, .taken = 1}) ==
        ScriptHistory::kMovedUnits + MapWithHistory::kLimit);
  CHECK(map.calls(kEndsJob, {.growth = 100, .taken = 1}) == 1);
}

TEST_CASE("script history: a worker may replace jobs by larger ones, but not multiply them") {
  constexpr ScriptKind kOfWorker{true, 1, 1, 1, true};
  constexpr int64_t kLimit = MapWithHistory::kLimit;
  CHECK(MapWithHistory().calls(kOfWorker, {.growth = 1}) ==
        ScriptHistory::kMovedUnits + ScriptHistory::kRetryFactor * kLimit);
  CHECK(MapWithHistory().calls(kOfWorker, {.growth = 1, .items = 2}) ==
        ScriptHistory::kMovedUnits + kLimit);
}

TEST_CASE("script history: what is freed repays one worker, whatever producers have added") {
  constexpr ScriptKind kOtherWorker{true, 2, 2, 2};
  constexpr ScriptUse kLargeCopy{.growth = 100, .taken = 1};
  MapWithHistory map;
  CHECK(map.calls(kFetchesJob, kLargeCopy) == 1);
  CHECK(map.calls(kOtherWorker, kLargeCopy) == 1);
  CHECK(map.calls(kAddsJob, {.growth = 5000}) == 1);
  map.size -= 100;
  CHECK(map.calls(kFetchesJob, kLargeCopy) == 1);
  CHECK(map.calls(kOtherWorker, kLargeCopy) == 0);
}

TEST_CASE("script history: new kinds share accounts, and erase none") {
  MapWithHistory map;
  constexpr ScriptUse kLarge{.growth = 100};
  size_t operations = 0, scripts = 0, places = 0;
  for (uint64_t i = 10; i < 2000; i++) operations += map.calls({true, 1, 1, i}, kLarge);
  for (uint64_t i = 10; i < 2000; i++) scripts += map.calls({true, 2, i, 0}, kLarge);
  for (uint64_t i = 10; i < 2000; i++) places += map.calls({true, i, 1, 0}, kLarge);
  CHECK(operations == ScriptHistory::kOperationsMax + 1);
  CHECK(scripts == ScriptHistory::kScriptsMax + 1);
  CHECK(operations + scripts + places == ScriptHistory::kAccountsMax + 1);
  CHECK(map.history.account_count() == ScriptHistory::kAccountsMax + 1);
  CHECK(map.calls({true, 1, 1, 10}, kLarge) == 0);
  CHECK(map.calls({false, 5000, 1, 0}, {}, 1) == 1);
}

}  // namespace
}  // namespace cobnut
