#include "base/worker.h"

#include <doctest/doctest.h>
#include <pthread.h>

#include <string>
#include <thread>

namespace cobnut {
namespace {

// A condition variable may end a wait early, but it does not do so again and again.
bool times_out_soon(Worker& worker) {
  for (int i = 0; i < 10; i++) {
    if (!worker.wait_for(std::chrono::microseconds(1))) return true;
  }
  return false;
}

TEST_CASE("worker: wakes before a sleep are kept, and count as one") {
  Worker worker;
  for (int i = 0; i < 100; i++) worker.wake();
  CHECK(worker.wait_for(std::chrono::hours(1)));
  CHECK(times_out_soon(worker));
}

TEST_CASE("worker: a thread that asks for help can still sleep") {
  Worker worker;
  worker.wake_another();
  CHECK_FALSE(worker.wait_for(std::chrono::microseconds(0)));
}

TEST_CASE("worker: no wake is lost between the look for work and the sleep") {
  constexpr int kRounds = 500;
  std::atomic<bool> has_work{false};
  int served = 0;  // not atomic, so that ThreadSanitizer checks the handover
  WakeEvent done;
  Worker worker;
  const auto serve = [&] {
    while (worker.wait_for_work([&] { return has_work.load(); })) {
      served++;
      has_work.store(false);
      done.wake();
    }
  };
  REQUIRE(worker.start("server", serve).ok());
  for (int i = 0; i < kRounds; i++) {
    has_work.store(true);
    worker.wake();
    while (has_work.load()) done.wait();
  }
  CHECK(served == kRounds);
}

TEST_CASE("worker: a stop ends the sleep of every thread, and each later sleep") {
  constexpr size_t kPoolSize = 3;
  std::atomic<size_t> looks{0}, stopped{0};
  Worker worker;
  const auto body = [&] {
    stopped += !worker.wait_for_work([&] {
      looks++;
      return false;
    });
    worker.wait();
    worker.wait_for(std::chrono::hours(1));
  };
  for (size_t i = 0; i < kPoolSize; i++) REQUIRE(worker.start("pool", body).ok());
  while (looks.load() < kPoolSize) std::this_thread::yield();
  CHECK(worker.running_threads() == kPoolSize);
  worker.request_stop();
  while (worker.is_running()) std::this_thread::yield();
  CHECK(stopped.load() == kPoolSize);
  CHECK_FALSE(worker.wait_for_work([] { return true; }));
}

TEST_CASE("worker: the destructor waits for the body, which runs under its name") {
  char name[16] = "";
  {
    Worker worker;
    const auto body = [&] {
      while (!worker.is_stopping()) worker.wait();
      pthread_getname_np(pthread_self(), name, sizeof name);
    };
    REQUIRE(worker.start("a-worker", body).ok());
  }
  CHECK(std::string(name) == "a-worker");
}

#ifdef __GLIBC__  // musl limits the default stack to 8 MiB
TEST_CASE("worker: a failed start leaves no thread, and can be repeated") {
  Worker worker;
  const auto body = [&] { worker.wait_for_work([] { return false; }); };
  pthread_attr_t before, huge;
  REQUIRE(pthread_getattr_default_np(&before) == 0);
  REQUIRE(pthread_getattr_default_np(&huge) == 0);
  REQUIRE(pthread_attr_setstacksize(&huge, size_t{1} << 50) == 0);
  REQUIRE(pthread_setattr_default_np(&huge) == 0);
  const Status first = worker.start("too-much", body);
  REQUIRE(pthread_setattr_default_np(&before) == 0);
  CHECK_FALSE(first.ok());
  CHECK_FALSE(worker.is_running());
  CHECK(worker.start("second-try", body).ok());
  CHECK(worker.running_threads() == 1);
}
#endif

}  // namespace
}  // namespace cobnut
