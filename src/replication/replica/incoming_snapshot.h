// Receives the master's RDB snapshot during a full sync, and stores it in an unnamed file. The
// snapshot arrives in one of two formats:
//
//   $<n>\r\n             followed by n bytes
//   $EOF:<40 bytes>\r\n  followed by the data and the same 40 bytes. The master then sends nothing
//                        until the replica acknowledges.
//
// Owner: one thread, which blocks while it writes to the file.
#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "base/descriptor.h"
#include "base/disk_reserve.h"
#include "base/result.h"

namespace cobnut::replication {

class IncomingSnapshot {
 public:
  explicit IncomingSnapshot(DiskReserve reserve = {}) : reserve_(reserve) {}

  // Parses the snapshot's first `line`, given without CRLF, and creates the file in `directory`. If
  // that directory is not writable, up to `memory_max` bytes are kept in memory instead.
  Status begin(Bytes line, const std::string& directory, uint64_t memory_max = 0);
  // Lets a snapshot of up to `bytes_max` move to memory when the disk has no room for it.
  void allow_memory(uint64_t bytes_max) { moved_bytes_max_ = bytes_max; }
  // Stores received bytes, and returns how many of them belong to the snapshot. The rest belongs to
  // the replication stream.
  Result<size_t> add(Bytes bytes);
  bool is_whole() const { return whole_; }
  // Returns the announced size in bytes, or 0 if it is unknown.
  int64_t size() const { return size_; }
  int64_t received() const { return received_; }

  // Returns the file's descriptor, which the caller must close. REQUIRES: is_whole().
  int release_file();

 private:
  static constexpr size_t kMarkBytes = 40;

  Status write(Bytes bytes);
  bool move_to_memory();

  DiskReserve reserve_;
  Descriptor file_;
  bool whole_ = false;
  int64_t size_ = 0;
  int64_t received_ = 0;
  uint64_t bytes_max_ = UINT64_MAX;
  uint64_t moved_bytes_max_ = 0;
  std::string disk_error_;  // why the snapshot has moved to memory, or empty if it has not
  std::string mark_;        // the end marker, or empty if the size was announced
  std::string end_;         // the last bytes received, to be compared with `mark_`
};

}  // namespace cobnut::replication
