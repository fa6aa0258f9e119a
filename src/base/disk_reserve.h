// The free space that temporary files leave to the append-only log, which refuses writes below
// min-free-disk. Above that limit a file leaves as much as it takes itself, up to min-free-disk
// once more. So the log has room to grow beside a large file, and a small file needs little room.
// A file below 1 MiB is always allowed. Any thread.
#pragma once

#include <atomic>
#include <cstdint>

#include "base/descriptor.h"
#include "base/result.h"

namespace cobnut {

uint64_t free_disk_of(int file);  // bytes; UINT64_MAX: unknown

// Returns a file in memory with the first `size` bytes of `file`, for a temporary file that lacks
// room. Writes to it append. It is not open if the copy has failed.
Descriptor copy_to_memory(int file, uint64_t size);

struct DiskReserve {
  uint64_t min_free_bytes = 0;               // 0: files may fill the disk
  std::atomic<bool>* has_refused = nullptr;  // If there is such a flag, each refusal sets it.

  // Whether the file may grow from `size` by `more` bytes. It asks the disk once for each MiB.
  Status admit(int file, uint64_t size, uint64_t more) const;
};

}  // namespace cobnut
