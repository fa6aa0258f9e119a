// Compares maxmemory and the process with the memory of the machine or the container. The start,
// CONFIG SET, MEMORY DOCTOR and the console share these warnings. Any thread (a leaf mutex).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/descriptor.h"

namespace cobnut {

struct MemoryLimit {
  uint64_t bytes = UINT64_MAX;
  bool is_of_cgroup = false;  // false: it is the memory of the machine
};

// A container can be resized while it runs, so this reads the files of the cgroups again.
MemoryLimit read_memory_limit();
MemoryLimit recent_memory_limit();                 // at most a second old
std::string memory_limit_text(MemoryLimit limit);  // such as "the container's limit of 256 MB"

// The memory of the kernel that a cgroup of version 2 counts and cannot reclaim. Most of it is the
// buffers of sockets, which version 1 does not count towards the limit.
class CgroupKernelMemory {
 public:
  explicit CgroupKernelMemory(const std::string& root);  // `root` goes before /proc and /sys
  uint64_t bytes() const;  // one system call, or none without such a cgroup and a limit

 private:
  Descriptor stat_;
};

struct MemoryWarning {
  std::string finding, advice;
  std::string text() const { return finding + " " + advice; }
};

// Warns if maxmemory leaves too little for the rest of the process, or is 0 under a cgroup's limit.
// Up to 75 % of any limit fit.
std::optional<MemoryWarning> check_maxmemory(uint64_t maxmemory, MemoryLimit limit);
// Warns from 95 % of the limit on. `resident` is anonymous_resident_bytes().
std::optional<MemoryWarning> check_resident_memory(uint64_t resident, MemoryLimit limit);

}  // namespace cobnut
