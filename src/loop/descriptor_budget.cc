#include "loop/descriptor_budget.h"

#include <sys/resource.h>

#include <cstdint>

namespace cobnut {

size_t descriptor_limit() {
  rlimit limit;
  return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : SIZE_MAX;
}

bool fits_descriptor_budget(int socket) {
  return static_cast<size_t>(socket) + kDescriptorsForFiles < descriptor_limit();
}

}  // namespace cobnut
