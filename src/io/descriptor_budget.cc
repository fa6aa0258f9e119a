#include "io/descriptor_budget.h"

#include <sys/resource.h>
#include <uv.h>

#include <cstdint>

namespace cobnut {

size_t descriptor_limit() {
  rlimit limit;
  return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : SIZE_MAX;
}

// An epoll, an event, and both ends of the pipe for signals. From 1.45 on, libuv adds up to two
// io_urings. How many depends on its version, the kernel and the environment.
size_t descriptors_per_loop() {
  constexpr unsigned kWithRings = 1 << 16 | 45 << 8;
  return uv_version() < kWithRings ? 4 : 6;
}

bool fits_descriptor_budget(int socket) {
  return static_cast<size_t>(socket) + kDescriptorsForFiles < descriptor_limit();
}

}  // namespace cobnut
