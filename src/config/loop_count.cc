#include "config/loop_count.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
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

std::vector<cpu_set_t> affinity_mask() {
  constexpr size_t kSetsMax = 64;  // 65,536 CPUs
  for (size_t sets = 1; sets <= kSetsMax; sets *= 2) {
    std::vector<cpu_set_t> mask(sets);
    if (sched_getaffinity(0, sets * sizeof(cpu_set_t), mask.data()) == 0) return mask;
    if (errno != EINVAL) break;  // EINVAL: the kernel's mask is larger
  }
  const auto online = static_cast<size_t>(std::max(sysconf(_SC_NPROCESSORS_ONLN), 1L));
  std::vector<cpu_set_t> mask(online / CPU_SETSIZE + 1);
  for (size_t cpu = 0; cpu < online; cpu++) CPU_SET(cpu % CPU_SETSIZE, &mask[cpu / CPU_SETSIZE]);
  return mask;
}

size_t available_cpus() {
  double cpus = 0;
  for (const cpu_set_t& set : affinity_mask()) cpus += CPU_COUNT(&set);
  cpus = std::min(cpus, std::ceil(cgroup_cpus("")));
  return std::max<size_t>(1, static_cast<size_t>(cpus));
}

}  // namespace cobnut
