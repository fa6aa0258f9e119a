// How large the queues of snapshots and replication may become. They lie outside of maxmemory, and
// share the quarter that `maxmemory 75%` leaves with the program and the buffers of clients.
#pragma once

#include <algorithm>
#include <cstdint>

#include "executor/eviction/eviction.h"

namespace cobnut {

struct QueueLimits {
  static constexpr uint64_t kQueueBytesMin = 1 << 20, kQueueBytesMax = 64 << 20;

  uint64_t queue_bytes = kQueueBytesMax;  // for each queue
  // For the names that a snapshot has to skip. Only its walk frees them, so writers that reach this
  // limit are slowed until the snapshot ends. It therefore grows with the data without a bound.
  uint64_t name_bytes = UINT64_MAX;

  // A master in a full sync has three queues and the names, which take 7/8 of the room.
  static constexpr QueueLimits of(uint64_t maxmemory, uint64_t machine_bytes) {
    const uint64_t data = std::min(maxmemory == 0 ? UINT64_MAX : maxmemory, machine_bytes / 4 * 3);
    const uint64_t room = data / 3 - std::min<uint64_t>(data / 3, overhead_most(data));
    return {.queue_bytes = std::clamp(room / 8, kQueueBytesMin, kQueueBytesMax),
            .name_bytes = std::max(room / 2, kQueueBytesMin)};
  }
};

// The limit for old values while a snapshot writes one key of this size. Clients may change all of
// a huge key meanwhile, as they do with a queue, and a snapshot shall add only a small share of it.
constexpr uint64_t values_limit_beside(uint64_t key_bytes) {
  constexpr uint64_t kFixedBytes = 4 << 20, kHugeKeyBytes = 32 << 20;
  return key_bytes < kHugeKeyBytes ? UINT64_MAX : kFixedBytes + key_bytes / 10;
}

// Half of the memory that the machine or the container has left beside these data and the program.
constexpr uint64_t spare_memory(uint64_t used_bytes, uint64_t machine_bytes) {
  return (machine_bytes - std::min(machine_bytes, used_bytes + overhead_most(used_bytes))) / 2;
}

}  // namespace cobnut
