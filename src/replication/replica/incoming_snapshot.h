// All keys of a master as they arrive: a dump.rdb in a file that has no name. They come in one of
// two forms:
//
//   $<n>\r\n             and n bytes
//   $EOF:<40 bytes>\r\n  and bytes up to where the same 40 bytes come again. The master sends
//                        nothing after them until it gets an answer
//
// Owner: one thread, which waits while the kernel takes the bytes.
#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "base/disk_reserve.h"
#include "base/result.h"

namespace cobnut::replication {

class IncomingSnapshot {
 public:
  explicit IncomingSnapshot(DiskReserve reserve = {}) : reserve_(reserve) {}
  ~IncomingSnapshot();
  IncomingSnapshot(const IncomingSnapshot&) = delete;
  IncomingSnapshot& operator=(const IncomingSnapshot&) = delete;

  // `line`: the first one, without its end. The file lies in `directory`. Where that can't be
  // written, up to `memory_max` bytes lie in memory.
  Status begin(Bytes line, const std::string& directory, uint64_t memory_max = 0);
  // Returns how many of the bytes belong to it. The others are the stream of changes.
  Result<size_t> add(Bytes bytes);
  bool is_whole() const { return whole_; }
  int64_t size() const { return size_; }  // 0: not known
  int64_t received() const { return received_; }

  // Hands over the file. REQUIRES: is_whole(). The caller closes it.
  int release_file();

 private:
  static constexpr size_t kMarkBytes = 40;

  Status write(Bytes bytes);

  DiskReserve reserve_;
  int file_ = -1;
  bool whole_ = false;
  int64_t size_ = 0;
  int64_t received_ = 0;
  uint64_t bytes_max_ = UINT64_MAX;
  std::string mark_;  // empty: the size is known
  std::string end_;   // the last bytes that came, if there is a mark
};

}  // namespace cobnut::replication
