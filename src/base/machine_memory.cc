#include "base/machine_memory.h"

#include <unistd.h>

#include <algorithm>

#include "base/cgroup.h"
#include "base/files.h"
#include "base/numbers.h"

namespace cobnut {
namespace {

uint64_t number_in(const std::string& path) {  // UINT64_MAX: no such file, or "max"
  return parse_uint(first_word_in(path)).value_or(UINT64_MAX);
}

}  // namespace

uint64_t cgroup_memory_limit(const std::string& root) {
  const CgroupDirectories directories = cgroup_directories(root, "memory");
  uint64_t lowest = UINT64_MAX;
  for (const std::string& directory : directories.version1)
    lowest = std::min(lowest, number_in(directory + "/memory.limit_in_bytes"));
  for (const std::string& directory : directories.version2)
    lowest = std::min(lowest, number_in(directory + "/memory.max"));
  return lowest;
}

uint64_t available_memory() {
  const uint64_t machine =
      static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  return std::min(machine, cgroup_memory_limit(""));
}

}  // namespace cobnut
