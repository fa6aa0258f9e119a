// FileScanner reads a file of the log through a buffer of the size of one piece, however large the
// frames are. It verifies each frame, so that no damage reaches the archive. It also finds the
// commands FLUSHALL and FLUSHDB. Owner: one thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "archive/format/objects.h"
#include "archive/format/running_sum.h"
#include "base/descriptor.h"
#include "persist/aof/reader/log_reader.h"

namespace cobnut::archive {

class FileScanner {
 public:
  // Sums up the frames that a scan has read. A compaction's copies do not count as changes. Neither
  // do checkpoints, nor replica set records other than those of search indexes.
  struct Frames {
    uint64_t end = 0;        // The last frame ends at this offset.
    int64_t changed_ms = 0;  // The latest change has this Unix time. It is 0 without a change.
    std::vector<Flush> flushes;
    aof::CompactionEnd compaction;  // This is the last one that ends in them, or it is empty.
  };

  // If `size_max` is given, the scanner takes it for the size of the file, and scans no later
  // frame.
  Status open(aof::LogTail& tail, aof::FileName name, uint64_t size_max = UINT64_MAX);
  // Scans this open file instead, and closes it later.
  Status take(int file, aof::FileName name, uint64_t size_max = UINT64_MAX);
  void close();
  const aof::FileHeader& header() const { return header_; }
  uint64_t size() const { return size_; }

  // Scans the frames from `offset` on that fit into `bytes_max`, and at least one if there is any.
  Result<Frames> scan(uint64_t offset, uint64_t bytes_max = Piece::kBytesMax);
  // The returned bytes are valid until the next call. REQUIRES: size <= Piece::kBytesMax
  Result<Bytes> read(uint64_t offset, uint64_t size);
  bool has_found_damage() const { return has_found_damage_; }

 private:
  Status verify_records(uint64_t begin, const aof::FrameHeader& frame);
  Status scan_records(uint64_t begin, const aof::FrameHeader& frame, Frames& found);
  Status scan_copies(uint64_t begin, const aof::FrameHeader& frame, Frames& found);
  Error damage_at(uint64_t offset);

  RunningSum sum_;
  Descriptor file_;
  aof::FileName name_;
  aof::FileHeader header_;
  uint64_t size_ = 0;
  std::string buffer_;
  uint64_t buffer_begin_ = 0, buffer_end_ = 0;  // The buffer holds the file between these offsets.
  bool has_found_damage_ = false;
};

}  // namespace cobnut::archive
