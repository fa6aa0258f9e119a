#include "persist/aof/replay/rendezvous.h"

#include <doctest/doctest.h>

#include <atomic>
#include <thread>
#include <vector>

namespace cobnut::data_log {
namespace {

TEST_CASE("meetings: each work runs once, while both of its threads stand at its place") {
  constexpr size_t kThreads = 4, kPlaces = 300;
  const auto goes_to = [](size_t thread, size_t place) {
    return thread == place % kThreads || thread == (place + 1 + place % 3) % kThreads;
  };
  Meetings meetings;
  std::vector<int> runs(kPlaces);
  std::atomic<size_t> at[kThreads] = {}, errors = 0, elsewhere = 0;
  const auto work = [&](size_t place) -> Status {
    runs[place]++;
    for (size_t each = 0; each < kThreads; each++)
      elsewhere += goes_to(each, place) && at[each] != place;
    return Error{"only one of both hears of it"};
  };
  const auto walk = [&](size_t thread) {
    for (size_t place = 0; place < kPlaces; place++) {
      at[thread] = place;
      if (goes_to(thread, place))
        errors += !meetings.meet(&runs[place], [&] { return work(place); }).ok();
    }
  };
  std::vector<std::thread> threads;
  for (size_t i = 0; i < kThreads; i++) threads.emplace_back(walk, i);
  for (std::thread& thread : threads) thread.join();
  CHECK(runs == std::vector<int>(kPlaces, 1));
  CHECK(errors == kPlaces);
  CHECK(elsewhere == 0);
}

TEST_CASE("meetings: after cancel() no thread waits, and no work runs") {
  Meetings meetings;
  int runs = 0;
  const auto meet = [&] { return meetings.meet(&runs, [&] { return runs++, Status(Ok{}); }).ok(); };
  std::thread alone(meet);
  meetings.cancel();
  alone.join();
  CHECK(meet());
  CHECK(runs == 0);
}

}  // namespace
}  // namespace cobnut::data_log
