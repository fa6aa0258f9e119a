#include "main/crash_report.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdlib>
#include <string>

#include "base/fiber.h"
#include "base/log.h"
#include "base/thread.h"

#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)

namespace cobnut {
namespace {

struct Crash {
  int signal;
  std::string log;
  bool says(Bytes text) const { return log.find(text) != Bytes::npos; }

  bool begins_in([[maybe_unused]] Bytes function) const {
#ifdef COBNUT_HAS_BACKTRACE
    return log.find(function) < log.find("#1 ");
#else
    return says("this build has no libbacktrace") && says("#0 ?? [");
#endif
  }
};

// Runs `fault` on a thread of a child process, whose log is a pipe.
Crash crash_of(void (*fault)()) {
  int ends[2];
  REQUIRE(pipe(ends) == 0);
  const pid_t child = fork();
  REQUIRE(child >= 0);
  if (child == 0) {
    const rlimit none{};
    setrlimit(RLIMIT_CORE, &none);
    dup2(ends[1], STDOUT_FILENO);
    static_cast<void>(log::open_file(""));
    install_crash_report();
    start_thread("faulty", fault)->join();
    _exit(0);
  }
  close(ends[1]);
  std::string output;
  char piece[4096];
  for (ssize_t got; (got = read(ends[0], piece, sizeof piece)) > 0;) output.append(piece, got);
  close(ends[0]);
  int status = 0;
  waitpid(child, &status, 0);
  return {WIFSIGNALED(status) ? WTERMSIG(status) : 0, output};
}

[[gnu::noinline]] void write_to(uintptr_t address) {
  const volatile uintptr_t opaque = address;
  *reinterpret_cast<volatile char*>(opaque) = 1;
}

[[gnu::noinline]] void overflow_stack() {
  volatile bool goes_on = true;
  if (goes_on) overflow_stack();
  goes_on = false;
}

TEST_CASE("a crash report begins its stack trace at the fault") {
  const Crash crash = crash_of([] { write_to(8); });
  INFO(crash.log);
  CHECK(crash.signal == SIGSEGV);
  CHECK(crash.says("a null pointer"));
  CHECK(crash.says("thread 'faulty'"));
  CHECK(crash.begins_in("write_to"));
  CHECK(!crash.says("on_fatal_signal"));
}

TEST_CASE("a crash report follows a failed ASSERT") {
  const Crash crash = crash_of([] { ASSERT_EQ(2, -3); });
  INFO(crash.log);
  CHECK(crash.signal == SIGABRT);
  CHECK(crash.says("2 == -3 (2 against -3)"));
  CHECK(crash.says("(SIGABRT)"));
#if defined(COBNUT_HAS_BACKTRACE) && defined(COBNUT_HAS_DEMANGLER)
  CHECK(crash.says("cobnut::assertion_failed(char const*, int"));
#endif
}

TEST_CASE("a crash report names the type of an exception") {
  const Crash crash = crash_of([] { std::string().at(0) = 'x'; });
  CHECK(crash.signal == SIGABRT);
  CHECK(crash.says("out_of_range"));
}

TEST_CASE("a crash report survives the overflow of a thread's stack and of a fiber's") {
  for (const bool on_fiber : {false, true}) {
    const Crash crash =
        crash_of(on_fiber ? +[] { Fiber(overflow_stack, "a query").resume(); } : overflow_stack);
    INFO(crash.log);
    CHECK(crash.signal == SIGSEGV);
    CHECK(crash.says("in a query") == on_fiber);
    CHECK(crash.begins_in("overflow_stack"));
    CHECK(crash.says("more frames are left out"));
    CHECK(crash.says("BUG REPORT END"));
  }
}

TEST_CASE("a crash report keeps its signal on a corrupt stack, and does not show the bytes") {
  const Crash crash = crash_of([] {
    static_cast<volatile uintptr_t*>(__builtin_frame_address(0))[1] = 0x414141414141;
    abort();
  });
  INFO(crash.log);
  CHECK(crash.signal == SIGABRT);
  CHECK(crash.says("the rest of the stack cannot be read"));
  CHECK(!crash.says("41414141"));
}

TEST_CASE("a crash report is written once when two threads crash") {
  const Crash crash = crash_of([] {
    std::atomic<int> ready{0};
    const auto fault = [&] {
      for (ready++; ready.load() < 2;) sched_yield();
      write_to(8);
    };
    start_thread("second", fault)->detach();
    fault();
  });
  INFO(crash.log);
  CHECK(crash.signal == SIGSEGV);
  CHECK(crash.log.find("REPORT START") == crash.log.rfind("REPORT START"));
  CHECK(crash.begins_in("write_to"));
  CHECK(crash.log.ends_with("BUG REPORT END ===\n"));
}

TEST_CASE("a crash report does not keep the process alive when the log blocks") {
  const Crash crash = crash_of([] {
    int ends[2];
    ASSERT(pipe(ends) == 0);
    const std::string fill(fcntl(ends[1], F_GETPIPE_SZ), 'x');
    ASSERT(write(ends[1], fill.data(), fill.size()) > 0);
    dup2(ends[1], STDOUT_FILENO);
    raise(SIGFPE);
  });
  CHECK(crash.signal == SIGFPE);
}

}  // namespace
}  // namespace cobnut

#endif
