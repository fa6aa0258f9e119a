// The replication backlog: the recent bytes of the replication stream, from which a replica can
// continue after its link broke. All replicas read the same copy.
//
// An offset counts bytes from the start of the stream, so end() is the replication offset that INFO
// shows. PSYNC counts from 1, so its argument is one more than the offset used here.
//
// The bytes are stored in blocks of 1 MB. The backlog keeps the last Limits::size bytes, and all
// that a connected replica has not received yet. The newest blocks are in memory
// (Limits::memory_usual), and older ones in a file. If the file is full or cannot be written,
// blocks stay in memory, and the slowest replica is disconnected at the memory limits. No limit
// cuts the backlog below Limits::size.
//
// Owner: the replication thread. It waits for the disk only if a replica lags by more than the part
// in memory, or if Limits::size exceeds that part.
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
#include "base/descriptor.h"
#include "base/disk_reserve.h"
#include "base/result.h"
#include "replication/master/byte_sink.h"

namespace cobnut {
struct Options;
}

namespace cobnut::replication {

// An unnamed file for the backlog blocks that do not fit in memory. Dropping a block frees its disk
// space. Owner: one thread, whose calls may block on the disk.
class BlockFile {
 public:
  static constexpr size_t kBlockBytes = 1 << 20;

  explicit BlockFile(std::string directory) : directory_(std::move(directory)) {}

  // Writes a block, and returns its index in the file. Fails if the disk has no room or the
  // directory does not exist.
  Result<uint32_t> store(const char* block, DiskReserve reserve);
  Status load(uint32_t file_block, char* to) const;
  void drop(uint32_t file_block);

  uint64_t bytes() const { return (file_blocks_ - free_.size()) * kBlockBytes; }
  // Returns the free bytes on the file's disk, or UINT64_MAX if that is unknown or no file is open.
  uint64_t free_disk() const { return free_disk_of(file_.get()); }

 private:
  const std::string directory_;
  Descriptor file_;  // It is open only while the file holds blocks.
  size_t file_blocks_ = 0;
  std::vector<uint32_t> free_;  // indexes of dropped blocks, for reuse
};

class Backlog final : public ByteSink {
 public:
  static constexpr uint64_t kBlockBytes = BlockFile::kBlockBytes;
  static constexpr uint64_t kMemoryBytes = 16 << 20;
  // Memory limit in bytes if the options set no hard limit.
  static constexpr uint64_t kMemoryMax = 1 << 30;

  struct Limits {
    uint64_t size = 1 << 20;  // the option repl-backlog-size, in bytes
    // Bytes kept in memory before older blocks move to the file.
    uint64_t memory_usual = kMemoryBytes;
    // The hard and soft limits of `client-output-buffer-limit replica`, in bytes. Memory may exceed
    // the soft limit for `soft_ms`.
    uint64_t memory_max = kMemoryMax, memory_soft_max = UINT64_MAX;
    int64_t soft_ms = 0;
    // The option repl-backlog-disk-limit, in bytes. 0 means that no file is used.
    uint64_t file_max = UINT64_MAX;
    DiskReserve reserve;

    // Computes the limits from the options. `used_bytes` is the memory that the data use, and
    // `machine_bytes` is the memory of the machine or container.
    static Limits of(const Options& options, uint64_t used_bytes, uint64_t machine_bytes);
  };
  // The file for older blocks is created in `directory`. If that is empty, no file is used.
  explicit Backlog(const Limits& limits, uint64_t offset = 0, const std::string& directory = "")
      : limits_(limits),
        file_(directory),
        has_file_(!directory.empty()),
        start_(offset),
        end_(offset) {}
  ~Backlog() override;  // REQUIRES: the backlog has no readers

  void append(Bytes bytes) override;
  void set_limits(const Limits& limits);
  void tick(int64_t now_ms);  // Enforces the soft memory limit. Call it periodically.
  // Discards all bytes, and continues at `offset`. Marks all readers as lost.
  void restart(uint64_t offset);
  // Hides the bytes after `offset` from readers, because those changes are not on disk yet.
  // UINT64_MAX hides nothing.
  void set_read_limit(uint64_t offset) { shown_ = offset; }
  // Drops the slowest reader if it needs blocks in the file, and the file's disk has fewer than
  // `least` bytes free.
  void spare_disk(uint64_t least);

  // Returns the oldest offset from which a reconnecting replica can continue. This includes bytes
  // that are kept only for a slow replica.
  uint64_t begin() const;
  uint64_t end() const { return end_; }
  bool has(uint64_t offset) const { return begin() <= offset && offset <= end_; }
  // Returns the bytes of the blocks that are in memory.
  uint64_t memory() const { return (blocks_.size() - on_file_) * kBlockBytes; }
  // Returns how many bytes append() can take without starting a new block. Starting a block may
  // wait for the disk.
  uint64_t room() const { return start_ + blocks_.size() * kBlockBytes - end_; }
  const BlockFile& file() const { return file_; }

  // A cursor into the backlog. The backlog keeps all bytes after it, unless it drops the reader,
  // for example at a limit. The reader is then "lost".
  class Reader {
   public:
    // REQUIRES: backlog.has(at), or another reader is at that offset.
    Reader(Backlog& backlog, uint64_t at);
    ~Reader();
    Reader(const Reader&) = delete;
    Reader& operator=(const Reader&) = delete;

    uint64_t at() const { return at_; }
    // Returns the number of bytes between this reader and the end of the backlog.
    uint64_t behind() const { return backlog_.end_ - at_; }
    // Returns how many bytes this reader may read now, within the limit of set_read_limit().
    uint64_t left() const {
      const uint64_t end = std::min(backlog_.end_, backlog_.shown_);
      return end > at_ ? end - at_ : 0;
    }
    // Returns whether the backlog has discarded bytes that this reader still needed.
    bool is_lost() const { return is_lost_; }
    // Points `pieces` at the next bytes, and returns how many pieces it has filled. They stay valid
    // until the backlog or the reader changes. A result of 0 while left() > 0 means that the reader
    // is now lost.
    // REQUIRES: !is_lost().
    size_t next(std::span<iovec> pieces);
    void advance(uint64_t bytes);

   private:
    friend class Backlog;
    const char* load(uint64_t block);

    Backlog& backlog_;
    uint64_t at_;
    bool is_lost_ = false;
    std::unique_ptr<char[]> loaded_;  // buffer with the block last read from the file
    uint64_t loaded_at_ = 0;          // stream offset of the block in `loaded_`
  };

 private:
  struct Block {
    std::unique_ptr<char[]> bytes;  // the block's data, or null if it is in the file
    uint32_t file_block = 0;        // index of the block in the file
  };

  uint64_t block_of(uint64_t offset) const { return (offset - start_) / kBlockBytes; }
  void begin_block();
  bool move_to_file();
  bool give_up_slowest();
  void drop_unneeded();
  Reader* slowest() const;

  Limits limits_;
  std::optional<int64_t> above_soft_ms_;  // time since which memory has been above the soft limit
  BlockFile file_;
  const bool has_file_;
  bool file_failed_ = false;
  std::deque<Block> blocks_;
  size_t on_file_ = 0;  // number of blocks at the front of `blocks_` that are in the file
  uint64_t start_;      // stream offset of the first block
  uint64_t end_;
  uint64_t shown_ = UINT64_MAX;
  std::vector<Reader*> readers_;
};

}  // namespace cobnut::replication
