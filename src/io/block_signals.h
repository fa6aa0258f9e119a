// Blocks the signals that operators send, so that one thread can wait for them.
#pragma once

#include <pthread.h>

#include <csignal>
#include <initializer_list>

namespace cobnut {

// Returns the blocked signals. Call it before the first thread starts.
inline sigset_t block_signals() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) sigaddset(&signals, signal);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  // The write that causes one of these signals also fails, and its caller handles that.
  for (const int signal_number : {SIGPIPE, SIGXFSZ}) signal(signal_number, SIG_IGN);
  return signals;
}

}  // namespace cobnut
