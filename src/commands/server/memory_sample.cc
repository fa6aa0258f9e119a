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
  constexpr uint64_t kChangeBytes = 64 << 10;
  const int64_t now_ms = monotonic_clock_ms();
  static LastMemorySample last;
  const MutexLock lock(last.mutex);
  MemorySample& sample = last.sample;
  const uint64_t change =
      std::max(last.used_memory, used_memory) - std::min(last.used_memory, used_memory);
  const bool has_changed = change >= kChangeBytes || sample.resident == 0;
  if (has_changed) last.used_memory = used_memory;
  sample.heap = has_changed ? heap_stats() : recent_heap_stats();
  if (has_changed || now_ms >= last.valid_until_ms) {
    last.valid_until_ms = now_ms + kValidMs;
    sample.resident_peak = resident_peak_bytes();
    sample.machine_bytes = static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) * system_page_bytes();
  }
  sample.resident = resident_bytes();
  sample.resident_peak = std::max(sample.resident_peak, sample.resident);
  return sample;
}

}  // namespace cobnut
