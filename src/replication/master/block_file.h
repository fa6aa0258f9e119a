// Blocks that have no room in memory, in a file without a name. Its disk space is given back when
// blocks are dropped. Owner: one thread, which may wait for the disk here.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/disk_reserve.h"
#include "base/result.h"

namespace cobnut::replication {

class BlockFile {
 public:
  static constexpr size_t kBlockBytes = 1 << 20;

  explicit BlockFile(std::string directory) : directory_(std::move(directory)) {}
  ~BlockFile();
  BlockFile(const BlockFile&) = delete;
  BlockFile& operator=(const BlockFile&) = delete;

  // Returns the block's index in the file. An error: there is no room for it, or no such directory.
  Result<uint32_t> store(const char* block, DiskReserve reserve);
  Status load(uint32_t file_block, char* to) const;
  void drop(uint32_t file_block);

  uint64_t bytes() const { return (file_blocks_ - free_.size()) * kBlockBytes; }
  // The free bytes on the file's disk; UINT64_MAX: there is no file, or nobody knows.
  uint64_t free_disk() const { return free_disk_of(file_); }

 private:
  const std::string directory_;
  int file_ = -1;  // is made for the first block, and closed after the last one
  size_t file_blocks_ = 0;
  std::vector<uint32_t> free_;  // indexes that can be used again
};

}  // namespace cobnut::replication
