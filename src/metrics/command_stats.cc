#include "metrics/command_stats.h"

#include <cstring>

namespace cobnut {

void ErrorStats::add(Bytes code) {
  code = code.substr(0, kCodeMax);
  const size_t used = used_.load(std::memory_order_relaxed);
  for (size_t i = 0; i < used; i++) {
    if (Bytes(kinds_[i].code, kinds_[i].size) == code) return kinds_[i].count.add();
  }
  if (used == kKindsMax) return;
  memcpy(kinds_[used].code, code.data(), code.size());
  kinds_[used].size = code.size();
  kinds_[used].count.add();
  used_.store(used + 1, std::memory_order_release);
}

void ErrorStats::clear() {
  const size_t used = used_.load(std::memory_order_acquire);
  for (size_t i = 0; i < used; i++) kinds_[i].count.clear();
}

LoopStats::~LoopStats() {
  for (const size_t number : used()) delete find(number);
}

void LoopStats::clear() {
  calls_.clear();
  for (const size_t number : used()) {
    CommandStats& stats = *commands_[number].load();
    const bool has_run = stats.calls.get() > 0;
    for (Counter* counter : {&stats.calls, &stats.nanoseconds, &stats.rejected, &stats.failed})
      counter->clear();
    if (has_run) stats.histogram.clear();
  }
  errors.clear();
  requests.clear();
}

CommandStats& LoopStats::add_command(size_t number) {
  auto* const stats = new CommandStats;
  commands_[number].store(stats);
  used_[used_count_.load()] = static_cast<uint16_t>(number);
  used_count_.fetch_add(1);
  return *stats;
}

}  // namespace cobnut
