#include "memory/memory_limit.h"

#include <algorithm>

#include "base/clock.h"
#include "base/machine_memory.h"
#include "base/mutex.h"

namespace cobnut {
namespace {

struct LastMemoryLimit {
  Mutex mutex;
  MemoryLimit limit GUARDED_BY(mutex);
  int64_t valid_until_ms GUARDED_BY(mutex) = INT64_MIN;  // monotonic
};

std::string whole_megabytes(uint64_t bytes) { return std::to_string(bytes >> 20) + " MB"; }

std::string memory_limit_text(MemoryLimit limit) {
  return (limit.is_of_cgroup ? "the container's limit of " : "the machine's memory of ") +
         whole_megabytes(limit.bytes);
}

}  // namespace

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
