#include "persist/queue_limits.h"

#include <doctest/doctest.h>

namespace cobnut {
namespace {

constexpr uint64_t kMiB = 1 << 20;

TEST_CASE("queue limits: the queues of a master fit into the quarter beside the allowance") {
  for (uint64_t machine = 256 * kMiB; machine <= kMiB * kMiB; machine *= 2) {
    const uint64_t maxmemory = machine / 4 * 3;
    const QueueLimits limits = QueueLimits::of(maxmemory, machine);
    CHECK(3 * limits.queue_bytes + limits.name_bytes + overhead_most(maxmemory) <= machine / 4);
    CHECK(QueueLimits::of(0, machine).queue_bytes == limits.queue_bytes);
    CHECK(QueueLimits::of(maxmemory, 4 * machine).queue_bytes == limits.queue_bytes);
  }
  CHECK(QueueLimits::of(0, 128 * kMiB).queue_bytes == kMiB);
  CHECK(QueueLimits::of(768 * kMiB, 1024 * kMiB).queue_bytes / kMiB == 27);
  CHECK(QueueLimits::of(0, 4096 * kMiB).queue_bytes == 64 * kMiB);
}

}  // namespace
}  // namespace cobnut
