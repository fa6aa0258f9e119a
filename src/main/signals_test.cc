#include "main/signals.h"

#include <doctest/doctest.h>
#include <sched.h>
#include <sys/wait.h>
#include <unistd.h>

#include "io/block_signals.h"

namespace cobnut {
namespace {

constexpr int kSurvived = 3, kNoNamespace = 4;  // exit statuses

// What becomes of a process that gets Ctrl-C while a stop allows it to end at once: the status of
// waitpid().
int end_of_interrupted(bool as_process_1) {
  const pid_t outer = fork();
  if (outer == 0) {
    // The next child is the first process of a new namespace, as in a container.
    if (as_process_1 && unshare(CLONE_NEWPID) != 0 && unshare(CLONE_NEWUSER | CLONE_NEWPID) != 0)
      _exit(kNoNamespace);
    const pid_t inner = fork();
    if (inner == 0) {
      block_signals();
      const InterruptHandler interrupt(nullptr);
      kill(getpid(), SIGINT);
      _exit(kSurvived);
    }
    int status = 0;
    waitpid(inner, &status, 0);
    _exit(WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
  }
  int status = 0;
  waitpid(outer, &status, 0);
  return WEXITSTATUS(status);
}

}  // namespace

TEST_CASE("a second Ctrl-C ends the process at once, also as process 1 of a container") {
  CHECK(end_of_interrupted(false) == 128 + SIGINT);
  const int status = end_of_interrupted(true);
  if (status == kNoNamespace) {
    MESSAGE("skipped: no new namespace of processes is allowed here");
    return;
  }
  CHECK(status == 128 + SIGINT);
}

}  // namespace cobnut
