#include "io/child_descriptors.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <string>

namespace cobnut {
namespace {

bool ends_well(pid_t child) {
  int status = 1;
  return waitpid(child, &status, 0) == child && status == 0;
}

void open_as(int number, const char* path, int flags) {
  dup3(fcntl(open(path, O_RDONLY), F_DUPFD, 20), number, flags);
}

// Overwrites the descriptors of this process.
bool shell_gets_its_descriptors() {
  open_as(0, "/dev/null", O_CLOEXEC);
  open_as(2, "/dev/zero", O_CLOEXEC);
  open_as(3, "/", O_CLOEXEC);
  open_as(9, "/", 0);
  ChildDescriptors descriptors;
  if (descriptors.pass(0, 2) + descriptors.pass(2, 0) + descriptors.pass(3, 3) != 0) return false;
  descriptors.close_from(4);
  std::string argv[] = {
      "sh", "-c", "cd /proc/self/fd && [ 0 -ef /dev/zero -a 2 -ef /dev/null -a -d 3 -a ! -e 9 ]"};
  char* const arguments[] = {argv[0].data(), argv[1].data(), argv[2].data(), nullptr};
  pid_t shell = 0;
  return posix_spawn(&shell, "/bin/sh", descriptors.actions(), nullptr, arguments, environ) == 0 &&
         ends_well(shell);
}

TEST_CASE("child descriptors: they may swap or keep their numbers, and no other is inherited") {
  const pid_t child = fork();
  REQUIRE(child >= 0);
  if (child == 0) _exit(shell_gets_its_descriptors() ? 0 : 1);
  CHECK(ends_well(child));
}

}  // namespace
}  // namespace cobnut
