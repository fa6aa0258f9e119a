// What was sent to replicas, so that one whose link broke can go on where it stopped. All replicas
// read the same bytes.
//
// An offset counts the bytes of a history from its beginning, so end() is the offset of a master or
// a replica as INFO tells it. PSYNC counts from 1: it asks for the byte after `offset - 1`.
//
// Blocks of 1 MB are kept for `size` bytes, and as long as a connected replica has not got them.
// The newest are in memory (Limits::memory_usual), the others in a file. When the file has reached
// its limit or can't be written, they stay in memory. Then the slowest replica is given up at the
// limits of memory. No limit is lower than `size`.
//
// Owner: the replication thread. It waits for the disk only while a replica is that far behind, or
// `size` is larger than what is in memory.
#pragma once

#include <sys/uio.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/disk_reserve.h"
#include "base/result.h"
#include "replication/master/byte_sink.h"

namespace cobnut {
struct Options;
}

namespace cobnut::replication {

// Blocks that have no room in memory, in a file without a name. Its disk space is given back when
// blocks are dropped. Owner: one thread, which may wait for the disk here.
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

class Backlog final : public ByteSink {
 public:
  static constexpr uint64_t kBlockBytes = BlockFile::kBlockBytes;
  static constexpr uint64_t kMemoryBytes = 16 << 20;
  static constexpr uint64_t kMemoryMax = 1 << 30;  // bytes, if the options set no hard limit

  struct Limits {
    uint64_t size = 1 << 20;               // repl-backlog-size
    uint64_t memory_usual = kMemoryBytes;  // older blocks go to the file
    // client-output-buffer-limit replica, in bytes. Memory may be above the soft limit for so long.
    uint64_t memory_max = kMemoryMax, memory_soft_max = UINT64_MAX;
    int64_t soft_ms = 0;
    uint64_t file_max = UINT64_MAX;  // repl-backlog-disk-limit; 0: there is no file
    DiskReserve reserve;

    // `used_bytes`: the memory of the data. `machine_bytes`: that of the machine or the container.
    static Limits of(const Options& options, uint64_t used_bytes, uint64_t machine_bytes);
  };
  // `directory`: for the file. Empty: there is none.
  explicit Backlog(const Limits& limits, uint64_t offset = 0, const std::string& directory = "")
      : limits_(limits),
        file_(directory),
        has_file_(!directory.empty()),
        start_(offset),
        end_(offset) {}
  ~Backlog() override;  // REQUIRES: it has no readers

  void append(Bytes bytes) override;
  void set_limits(const Limits& limits);
  void tick(int64_t now_ms);  // for the soft limit
  // Forgets all bytes, and goes on from this offset. All readers are lost.
  void restart(uint64_t offset);
  // Readers get nothing beyond this offset: what is not on disk yet. UINT64_MAX: they get all.
  void show_until(uint64_t offset) { shown_ = offset; }
  // If the disk of the file has less room than this, the slowest reader is lost, unless the file is
  // not needed for it.
  void spare_disk(uint64_t least);

  // A replica that reconnects can continue from here to end(). What is kept for a slow replica
  // serves the others too.
  uint64_t begin() const;
  uint64_t end() const { return end_; }
  bool has(uint64_t offset) const { return begin() <= offset && offset <= end_; }
  uint64_t memory() const { return (blocks_.size() - on_file_) * kBlockBytes; }  // bytes
  // Bytes that append() takes before it begins a block, for which it may wait for the disk.
  uint64_t room() const { return start_ + blocks_.size() * kBlockBytes - end_; }
  const BlockFile& file() const { return file_; }

  // A cursor in the backlog. All bytes after it are kept, unless it is lost.
  class Reader {
   public:
    // REQUIRES: backlog.has(at), or another reader is there.
    Reader(Backlog& backlog, uint64_t at);
    ~Reader();
    Reader(const Reader&) = delete;
    Reader& operator=(const Reader&) = delete;

    uint64_t at() const { return at_; }
    uint64_t behind() const { return backlog_.end_ - at_; }  // bytes
    // Bytes that it may read.
    uint64_t left() const {
      const uint64_t end = std::min(backlog_.end_, backlog_.shown_);
      return end > at_ ? end - at_ : 0;
    }
    bool is_lost() const { return is_lost_; }  // some bytes after it are gone
    // The next bytes, in up to pieces.size() pieces. Returns how many there are. They stay until
    // the backlog or the reader changes. 0 although some are left: it is lost. REQUIRES:
    // !is_lost()
    size_t next(std::span<iovec> pieces);
    void advance(uint64_t bytes);

   private:
    friend class Backlog;
    const char* load(uint64_t block);

    Backlog& backlog_;
    uint64_t at_;
    bool is_lost_ = false;
    std::unique_ptr<char[]> loaded_;  // a block of the file
    uint64_t loaded_at_ = 0;          // its offset
  };

 private:
  struct Block {
    std::unique_ptr<char[]> bytes;  // nullptr: it is in the file
    uint32_t file_block = 0;        // its index in the file
  };

  uint64_t block_of(uint64_t offset) const { return (offset - start_) / kBlockBytes; }
  void begin_block();
  bool move_to_file();
  bool give_up_slowest();
  void drop_unneeded();
  Reader* slowest() const;

  Limits limits_;
  std::optional<int64_t> above_soft_ms_;  // since when memory has been above the soft limit
  BlockFile file_;
  const bool has_file_;
  bool file_failed_ = false;
  std::deque<Block> blocks_;
  size_t on_file_ = 0;  // this many blocks at the front are in the file
  uint64_t start_;      // the offset of the first block
  uint64_t end_;
  uint64_t shown_ = UINT64_MAX;
  std::vector<Reader*> readers_;
};

}  // namespace cobnut::replication
