#include "io/descriptor_budget.h"

#include <sys/resource.h>
#include <uv.h>

#include <cstdint>

namespace cobnut {

size_t descriptor_limit() {
  rlimit limit;
  return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : SIZE_MAX;
}

// An epoll, an event, and both ends of the pipe for signals. libuv 1.45 adds an io_uring.
size_t descriptors_per_loop() {
  constexpr unsigned kWithRing = 1 << 16 | 45 << 8;
  return uv_version() < kWithRing ? 4 : 5;
}

bool fits_descriptor_budget(int socket) {
  return static_cast<size_t>(socket) + kDescriptorsForFiles < descriptor_limit();
}

}  // namespace cobnut
