// What the tier needs of a disk. direct_file.cc is the real one, and testing/test_disk.h a fake
// that delays, reorders and fails.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "base/aligned.h"
#include "base/bytes.h"
#include "base/result.h"

namespace cobnut::tier {

struct FreeBlocks {
  void operator()(char* blocks) const { std::free(blocks); }
};
using Blocks = std::unique_ptr<char, FreeBlocks>;  // aligned memory; nullptr: there was none
inline Blocks allocate_blocks(size_t alignment, size_t bytes) {
  return Blocks(static_cast<char*>(allocate_aligned(alignment, bytes)));
}

// The buffer, the offset and the size are multiples of Disk::block_bytes().
struct DiskRead {
  char* buffer = nullptr;
  uint64_t offset = 0;
  size_t bytes = 0;
  int error = 0;  // when it has ended: an errno. ENOMEM: the kernel lacked resources
};

// Up to kDepth reads that are under way. Only its destructor waits for the device without a limit.
// Owner: one thread at a time.
class ReadQueue {
 public:
  static constexpr size_t kDepth = 128;

  virtual ~ReadQueue() = default;
  virtual void submit(std::span<DiskRead* const> reads) = 0;  // never waits
  // Fills `ended` with reads that have ended, and returns how many. It may wait up to `wait_ms`
  // until there are `least`.
  virtual size_t reap(std::span<DiskRead*, kDepth> ended, size_t least, int64_t wait_ms) = 0;
  virtual int descriptor() const = 0;  // readable while there is something to reap; -1: none
};

// Any thread.
class Disk {
 public:
  virtual ~Disk() = default;
  virtual size_t block_bytes() const = 0;
  virtual int write(uint64_t offset, Bytes blocks) = 0;  // returns an errno, or 0
  virtual Result<std::unique_ptr<ReadQueue>> open_queue(bool with_descriptor) = 0;
};

// One unnamed file in `directory`, preallocated, with O_DIRECT and Linux's native AIO.
Result<std::unique_ptr<Disk>> open_direct_file(const std::string& directory, uint64_t bytes);
// A warning, if the file system accepts those calls without giving their effect.
std::optional<std::string> file_system_warning(const std::string& directory);

}  // namespace cobnut::tier
