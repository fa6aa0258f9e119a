#include "main/loop_count.h"

#include <sched.h>

#include <algorithm>
#include <cmath>
#include <fstream>

#include "base/cgroup.h"
#include "base/files.h"
#include "base/numbers.h"

namespace cobnut {
namespace {

// Both are microseconds: of CPU time, and of the period in which it may be used. A quota of "max"
// or -1 is none.
double cpus_of(const std::string& quota, const std::string& period) {
  const uint64_t used = parse_uint(quota).value_or(0), of = parse_uint(period).value_or(0);
  return used > 0 && of > 0 ? static_cast<double>(used) / static_cast<double>(of) : INFINITY;
}

}  // namespace

double cgroup_cpus(const std::string& root) {
  const CgroupDirectories directories = cgroup_directories(root, "cpu");
  double least = INFINITY;
  for (const std::string& directory : directories.version1) {
    least = std::min(least, cpus_of(first_word_in(directory + "/cpu.cfs_quota_us"),
                                    first_word_in(directory + "/cpu.cfs_period_us")));
  }
  for (const std::string& directory : directories.version2) {
    std::ifstream file(directory + "/cpu.max");
    std::string quota, period;
    file >> quota >> period;
    least = std::min(least, cpus_of(quota, period));
  }
  return least;
}

size_t loop_count(int64_t threads, size_t cpus, size_t maxmemory) {
  constexpr size_t kThreadsMax = 256, kAlwaysAfforded = 4;
  if (maxmemory != 0)
    cpus = std::min(cpus, std::max(maxmemory / kMemoryPerThreadMin, kAlwaysAfforded));
  return std::min(threads > 0 ? static_cast<size_t>(threads) : cpus, kThreadsMax);
}

size_t available_cpus() {
  cpu_set_t set;
  double cpus = sched_getaffinity(0, sizeof set, &set) == 0 ? CPU_COUNT(&set) : 1;
  cpus = std::min(cpus, std::ceil(cgroup_cpus("")));
  return std::max<size_t>(1, static_cast<size_t>(cpus));
}

}  // namespace cobnut
