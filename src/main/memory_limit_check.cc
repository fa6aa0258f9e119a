#include "main/memory_limit_check.h"

#include "base/clock.h"
#include "base/log.h"
#include "memory/memory_limit.h"
#include "memory/process_memory.h"

namespace cobnut {

void MemoryLimitCheck::tick() {
  constexpr int64_t kRepeatAfterMs = 10 * 60'000;
  const int64_t now_ms = monotonic_clock_ms();
  if (now_ms < due_ms_) return;
  const uint64_t resident = anonymous_resident_bytes();
  // The limit of the start comes first, so that a server with room opens no files here.
  if (!check_resident_memory(resident, {.bytes = server_.machine_bytes})) return;
  const auto warning = check_resident_memory(resident, recent_memory_limit());
  if (!warning) return;
  log::warning("memory", "%s", warning->text().c_str());
  due_ms_ = now_ms + kRepeatAfterMs;
}

}  // namespace cobnut
