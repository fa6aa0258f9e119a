#include "memory/memory_limit.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>

#include "base/cgroup.h"
#include "base/clock.h"
#include "base/machine_memory.h"
#include "base/mutex.h"
#include "base/numbers.h"

namespace cobnut {
namespace {

struct LastMemoryLimit {
  Mutex mutex;
  MemoryLimit limit GUARDED_BY(mutex);
  int64_t valid_until_ms GUARDED_BY(mutex) = INT64_MIN;  // monotonic
};

std::string whole_megabytes(uint64_t bytes) { return std::to_string(bytes >> 20) + " MB"; }

Descriptor open_cgroup_memory_stat(const std::string& root) {
  if (cgroup_memory_limit(root) == UINT64_MAX) return {};
  const CgroupDirectories directories = cgroup_directories(root, "memory");
  for (const std::string& directory : directories.version2) {
    Descriptor file(open((directory + "/memory.stat").c_str(), O_RDONLY | O_CLOEXEC));
    if (file.is_open()) return file;
  }
  return {};
}

}  // namespace

std::string memory_limit_text(MemoryLimit limit) {
  return (limit.is_of_cgroup ? "the container's limit of " : "the machine's memory of ") +
         whole_megabytes(limit.bytes);
}

CgroupKernelMemory::CgroupKernelMemory(const std::string& root)
    : stat_(open_cgroup_memory_stat(root)) {}

uint64_t CgroupKernelMemory::bytes() const {
  char buffer[4096];  // lines of a name and a number
  const ssize_t length = stat_.is_open() ? pread(stat_.get(), buffer, sizeof buffer, 0) : 0;
  const Bytes lines(buffer, static_cast<size_t>(std::max<ssize_t>(length, 0)));
  uint64_t sum = 0;
  for (const Bytes name :
       {"\nsock ", "\nkernel_stack ", "\npagetables ", "\nslab_unreclaimable "}) {
    const size_t at = lines.find(name);
    if (at == Bytes::npos) continue;
    const Bytes rest = lines.substr(at + name.size());
    sum += parse_uint(rest.substr(0, rest.find('\n'))).value_or(0);
  }
  return sum;
}

MemoryLimit read_memory_limit() {
  const uint64_t bytes = available_memory();
  return {.bytes = bytes, .is_of_cgroup = cgroup_memory_limit("") <= bytes};
}

MemoryLimit recent_memory_limit() {
  constexpr int64_t kValidMs = 1000;
  static LastMemoryLimit last;
  const int64_t now_ms = monotonic_clock_ms();
  const MutexLock lock(last.mutex);
  if (now_ms >= last.valid_until_ms) {
    last.limit = read_memory_limit();
    last.valid_until_ms = now_ms + kValidMs;
  }
  return last.limit;
}

std::optional<MemoryWarning> check_maxmemory(uint64_t maxmemory, MemoryLimit limit) {
  // The program and fragmentation need 5 %, and at least 32 MB (docs/operating/sizing.md).
  constexpr uint64_t kReserveLeast = 32 << 20;
  const uint64_t reserve = std::min(std::max(limit.bytes / 20, kReserveLeast), limit.bytes / 4);
  if (maxmemory == 0 ? !limit.is_of_cgroup : maxmemory <= limit.bytes - reserve)
    return std::nullopt;
  const std::string finding =
      maxmemory == 0 ? "No maxmemory is set under "
                     : "A maxmemory of " + whole_megabytes(maxmemory) + " does not fit into ";
  return MemoryWarning{finding + memory_limit_text(limit) + ".",
                       "The kernel will kill or throttle a full server. Set maxmemory to 75%."};
}

std::optional<MemoryWarning> check_resident_memory(uint64_t resident, MemoryLimit limit) {
  if (resident < limit.bytes - limit.bytes / 20) return std::nullopt;
  return MemoryWarning{
      "The process uses " + whole_megabytes(resident) + ", close to " + memory_limit_text(limit) +
          ".",
      "The kernel may kill or throttle it. Lower maxmemory, check the buffers of clients, or add "
      "memory."};
}

}  // namespace cobnut
