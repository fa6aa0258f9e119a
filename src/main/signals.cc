#include "main/signals.h"

#include <pthread.h>
#include <unistd.h>

#include <atomic>
#include <ctime>
#include <utility>

#include "base/log.h"

namespace cobnut {
namespace {

constexpr int kLoaded = SIGALRM;  // nobody else uses it

constexpr int kInterrupted = 128 + SIGINT;  // exit status

std::atomic<Lifecycle*> hurried_by_interrupt{nullptr};

void on_interrupt(int) {
  Lifecycle* const hurried = hurried_by_interrupt.load();
  if (hurried == nullptr) _exit(kInterrupted);
  hurried->hurry();
}

// False: it asks for a stop.
bool is_hangup(int signal) {
  if (signal != SIGHUP) return false;
  const Status opened = log::reopen_file();
  if (opened.ok())
    log::info("server", "SIGHUP: reopened the log file");
  else
    log::warning("server", "SIGHUP: {}; still using the old file", opened.error());
  return true;
}

}  // namespace

int next_stop(const sigset_t& signals, int64_t within_ns, const std::function<void()>& on_hangup) {
  const timespec within{0, within_ns};
  const int signal = sigtimedwait(&signals, nullptr, &within);
  if (signal < 0) return 0;
  if (is_hangup(signal)) {
    on_hangup();
    return 0;
  }
  log::info("server", "{}: stopping", signal == SIGINT ? "Ctrl-C" : "asked to stop");
  return signal;
}

InterruptHandler::InterruptHandler(Lifecycle* hurried)
    : before_(hurried_by_interrupt.exchange(hurried)), mask_before_() {
  signal(SIGINT, on_interrupt);
  sigset_t interrupt;
  sigemptyset(&interrupt);
  sigaddset(&interrupt, SIGINT);
  pthread_sigmask(SIG_UNBLOCK, &interrupt, &mask_before_);
}

InterruptHandler::~InterruptHandler() {
  pthread_sigmask(SIG_SETMASK, &mask_before_, nullptr);
  hurried_by_interrupt.store(before_);
}

LoadingSignalHandler::LoadingSignalHandler(const sigset_t& signals, std::function<void()> clean_up)
    : signals_(signals), clean_up_(std::move(clean_up)) {
  sigset_t loaded;
  sigemptyset(&loaded);
  sigaddset(&loaded, kLoaded);
  pthread_sigmask(SIG_BLOCK, &loaded, nullptr);
  sigaddset(&signals_, kLoaded);
  Result<Thread> started = start_thread("signals", [this] { run(); });
  if (started.ok())
    thread_ = std::move(*started);
  else
    log::warning("server", "{}: the shutdown waits until the keys are loaded", started.error());
}

LoadingSignalHandler::~LoadingSignalHandler() {
  if (!thread_.joinable()) return;
  pthread_kill(thread_.handle(), kLoaded);
  thread_.join();
}

void LoadingSignalHandler::run() {
  for (;;) {
    const int signal = sigwaitinfo(&signals_, nullptr);
    if (signal == kLoaded) return;
    if (signal < 0 || is_hangup(signal)) continue;
    log::info("server", "asked to stop while loading keys: stopped, bye");
    clean_up_();
    _exit(0);
  }
}

}  // namespace cobnut
