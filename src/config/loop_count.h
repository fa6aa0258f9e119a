// How many loop threads this machine, or this container, has room for. More threads than CPUs are
// far slower: a thread that is interrupted while it holds a shard makes all others wait for that
// shard.
#pragma once

#include <sched.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace cobnut {

// The CPUs on which the calling thread may run. Each element holds CPU_SETSIZE of them, and there
// is at least one. If the kernel does not tell, all online CPUs count.
std::vector<cpu_set_t> affinity_mask();

// The smaller of the CPUs that this process may run on and the limit of its cgroups, rounded up; at
// least 1.
size_t available_cpus();

// By default there is at most one thread for so many bytes of maxmemory. A thread itself takes up
// to an eighth of them.
constexpr size_t kMemoryPerThreadMin = 4 << 20;

// Returns the number of loops for the option `threads`. 0 means one for each CPU, within the limit
// above.
size_t loop_count(int64_t threads, size_t cpus, size_t maxmemory);

// How many CPUs the process's cgroup and those above it allow; INFINITY: they set no limit. `root`
// goes before /proc and /sys, for tests.
double cgroup_cpus(const std::string& root);

}  // namespace cobnut
