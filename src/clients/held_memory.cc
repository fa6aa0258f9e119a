#include "clients/held_memory.h"

#include <algorithm>

#include "base/assert.h"
#include "base/machine_memory.h"
#include "memory/reservation.h"

namespace cobnut {
namespace {

// It is negative for a moment if a release overtakes another thread's addition.
constinit std::atomic<int64_t> held_steps{0};

}  // namespace

void HeldMemory::change(int64_t bytes) {
  constexpr auto kStep = static_cast<int64_t>(kStepBytes);
  if (bytes == 0) return;
  const int64_t before = bytes_.fetch_add(bytes, std::memory_order_relaxed);
  DEBUG_ASSERT(before + bytes >= 0);
  const int64_t steps = (before + bytes) / kStep - before / kStep;
  if (steps != 0) held_steps.fetch_add(steps, std::memory_order_relaxed);
}

size_t HeldMemory::total() {
  const int64_t steps = held_steps.load(std::memory_order_relaxed);
  return static_cast<size_t>(std::max<int64_t>(steps, 0)) * kStepBytes;
}

size_t room_beside_data(uint64_t maxmemory) {
  static const uint64_t available = std::min(available_memory(), address_ulimit());
  // A maxmemory near the limit or above it must still leave some room.
  return std::max(available - std::min(available, maxmemory), available / 8) / 4;
}

bool can_hold_memory(size_t bytes) {
  constexpr size_t kUnaskedMax = 256 << 10;
  static thread_local size_t unasked = 0;
  unasked += bytes;
  if (unasked < kUnaskedMax) return true;
  const bool is_spared = MemoryReservation(MemoryReservation::kSmallBytes).take(unasked);
  unasked = is_spared ? 0 : unasked - bytes;
  return is_spared;
}

}  // namespace cobnut
