#include "base/machine_memory.h"

#include <unistd.h>

#include <algorithm>
#include <fstream>

#include "base/cgroup.h"
#include "base/files.h"
#include "base/numbers.h"

namespace cobnut {
namespace {

uint64_t number_in(const std::string& path) {  // UINT64_MAX: no such file, or "max"
  return parse_uint(first_word_in(path)).value_or(UINT64_MAX);
}

// With version 1, only memory.stat shows the limits of parents that a container cannot see. The
// file is slow to read, and that of the nearest cgroup covers all others.
uint64_t hierarchical_memory_limit(const std::vector<std::string>& directories) {
  for (const std::string& directory : directories) {
    std::ifstream file(directory + "/memory.stat");
    for (std::string name, value; file >> name >> value;) {
      if (name == "hierarchical_memory_limit") return parse_uint(value).value_or(UINT64_MAX);
    }
  }
  return UINT64_MAX;
}

}  // namespace

uint64_t cgroup_memory_limit(const std::string& root) {
  const CgroupDirectories directories = cgroup_directories(root, "memory");
  uint64_t lowest = hierarchical_memory_limit(directories.version1);
  for (const std::string& directory : directories.version1)
    lowest = std::min(lowest, number_in(directory + "/memory.limit_in_bytes"));
  // The kernel kills a process at memory.max, and throttles it at memory.high.
  for (const std::string& directory : directories.version2) {
    for (const char* file : {"/memory.max", "/memory.high"})
      lowest = std::min(lowest, number_in(directory + file));
  }
  return lowest;
}

uint64_t available_memory() {
  const uint64_t machine =
      static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  return std::min(machine, cgroup_memory_limit(""));
}

}  // namespace cobnut
