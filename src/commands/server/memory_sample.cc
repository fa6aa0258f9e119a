#include "commands/server/memory_sample.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>

#include "base/clock.h"
#include "base/mutex.h"
#include "memory/process_memory.h"

namespace cobnut {
namespace {

struct LastMemorySample {
  Mutex mutex;
  MemorySample sample GUARDED_BY(mutex);
  uint64_t used_memory GUARDED_BY(mutex) = 0;
  int64_t valid_until_ms GUARDED_BY(mutex) = 0;  // monotonic
};

LastMemorySample& last_memory_sample() {
  static LastMemorySample last;
  return last;
}

// Not getrusage(), which also counts the program that has started this one.
uint64_t resident_peak_bytes() {
  FILE* file = fopen("/proc/self/status", "re");
  if (file == nullptr) return 0;
  unsigned long long kib = 0;
  char line[256];
  while (fgets(line, sizeof line, file) != nullptr && sscanf(line, "VmHWM: %llu kB", &kib) != 1) {
  }
  fclose(file);
  return kib * 1024;
}

}  // namespace

MemorySample sample_memory(uint64_t used_memory) {
  constexpr int64_t kValidMs = 100;
  const int64_t now_ms = monotonic_clock_ms();
  LastMemorySample& last = last_memory_sample();
  const MutexLock lock(last.mutex);
  MemorySample& sample = last.sample;
  if (used_memory != last.used_memory || now_ms >= last.valid_until_ms) {
    last.used_memory = used_memory;
    last.valid_until_ms = now_ms + kValidMs;
    sample.heap = heap_stats();
    sample.resident_peak = resident_peak_bytes();
    sample.machine_bytes = static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) * system_page_bytes();
  }
  sample.resident = resident_bytes();
  sample.resident_peak = std::max(sample.resident_peak, sample.resident);
  return sample;
}

void forget_memory_sample() {
  LastMemorySample& last = last_memory_sample();
  const MutexLock lock(last.mutex);
  last.valid_until_ms = 0;
}

}  // namespace cobnut
