#include "sentinel/newcomers.h"

#include <unistd.h>

namespace cobnut::sentinel {

void Newcomers::add(Loop& loop, int fd) {
  const uint64_t number = ++last_number_;
  ReadableWatch& watch = watches_.add([this, number] { on_readable_(take(number)); });
  waiting_.emplace(number, Newcomer{fd, &watch});
  if (!watch.open(loop, fd)) close(take(number));
}

bool Newcomers::close_oldest() {
  if (waiting_.empty()) return false;
  close(take(waiting_.begin()->first));
  return true;
}

// Returns the socket, which the loop polls no more.
int Newcomers::take(uint64_t number) {
  const Newcomer newcomer = waiting_.extract(number).mapped();
  newcomer.watch->close();
  watches_.retire(*newcomer.watch);
  return newcomer.fd;
}

}  // namespace cobnut::sentinel
