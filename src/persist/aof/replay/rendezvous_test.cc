#include "persist/aof/replay/rendezvous.h"

#include <doctest/doctest.h>

#include <atomic>
#include <thread>
#include <vector>

namespace cobnut::aof {
namespace {

TEST_CASE("rendezvous: each work runs once, while both of its threads stand at its place") {
  constexpr size_t kThreads = 4, kPlaces = 300;
  const auto goes_to = [](size_t thread, size_t record) {
    return thread == record % kThreads || thread == (record + 1 + record % 3) % kThreads;
  };
  Rendezvous rendezvous;
  std::vector<int> runs(kPlaces);
  std::atomic<size_t> at[kThreads] = {}, errors = 0, elsewhere = 0;
  const auto work = [&](size_t record) -> Status {
    runs[record]++;
    for (size_t each = 0; each < kThreads; each++)
      elsewhere += goes_to(each, record) && at[each] != record;
    return Error{"only one of both hears of it"};
  };
  const auto walk = [&](size_t thread) {
    for (size_t record = 0; record < kPlaces; record++) {
      at[thread] = record;
      if (goes_to(thread, record))
        errors += !rendezvous.meet(&runs[record], [&] { return work(record); }).ok();
    }
  };
  std::vector<std::thread> threads;
  for (size_t i = 0; i < kThreads; i++) threads.emplace_back(walk, i);
  for (std::thread& thread : threads) thread.join();
  CHECK(runs == std::vector<int>(kPlaces, 1));
  CHECK(errors == kPlaces);
  CHECK(elsewhere == 0);
}

TEST_CASE("rendezvous: after cancel() no thread waits, and no work runs") {
  Rendezvous rendezvous;
  int runs = 0;
  const auto meet = [&] {
    return rendezvous
        .meet(&runs,
              [&] {
                runs++;
                return Status(Ok{});
              })
        .ok();
  };
  std::thread alone(meet);
  rendezvous.cancel();
  alone.join();
  CHECK(meet());
  CHECK(runs == 0);
}

}  // namespace
}  // namespace cobnut::aof
