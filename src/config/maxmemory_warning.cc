#include "config/maxmemory_warning.h"

namespace cobnut {

std::string maxmemory_warning(const Options& options) {
  constexpr uint64_t kLeast = 1 << 20;  // bytes. Below it Redis warns, too
  if (options.maxmemory == 0 || options.maxmemory >= kLeast) return {};
  return "is a limit of " + std::to_string(options.maxmemory) +
         " bytes, in which hardly any key has room: write 512mb for megabytes, and 75% for a share "
         "of the memory";
}

std::string maxmemory_warning(const Options& options, uint64_t used_bytes) {
  if (options.maxmemory == 0 || options.maxmemory >= used_bytes) return {};
  const bool evicts = options.maxmemory_policy != "noeviction";
  return "is a limit of " + std::to_string(options.maxmemory) + " bytes, and " +
         std::to_string(used_bytes) +
         " are used: " + (evicts ? "keys are evicted" : "commands that need memory get an error");
}

}  // namespace cobnut
