// The free space on the disk of the AOF, and the writes that it allows. A deletion needs space for
// its record, and so does the compaction that follows it. So the writes stop one kind after the
// other, and those that free the most stop last. Commands that need space stop earlier if the
// reserve is too small for workers to empty the large collections (drain_room.h).
//
// The file "lock" holds a ballast: blocks that are allocated beyond its end. They are released when
// the disk is nearly full. So there is room for the last changes and for deletions, also if another
// program has filled the disk, or if min-free-disk is 0. The ballast outlasts a restart.
//
// Any thread.
#pragma once

#include <atomic>
#include <cstdint>

#include "base/descriptor.h"
#include "base/mutex.h"
#include "persist/aof/writer/drain_room.h"
#include "server_state/disk_use.h"

namespace cobnut::aof {

struct DiskReading {                                // in bytes
  static constexpr uint64_t kUnknown = 1ULL << 60;  // sums of a few of these cannot overflow
  uint64_t free = kUnknown;                         // without the ballast
  uint64_t min_free = 0;                            // min-free-disk
  uint64_t ballast = 0;                             // its size on this disk
  uint64_t held = 0;                                // `ballast`, or 0 after its release
  uint64_t log_bytes = 0;
  DrainNeed drain;

  uint64_t reserve() const;
  uint64_t drain_reserve() const;  // it stays free beside reserve(), but compactions may use it
  // Commands that need space are refused on a low disk.
  bool is_low() const { return free < reserve() + drain_reserve(); }
  // Further writes could leave too little room for the compaction that large collections need.
  bool endangers_drain() const { return free < drain_limit(); }
  uint64_t room_until_next_limit() const;
  uint64_t floor() const;  // pops leave so much for deletions, and for the marks of a compaction
  DiskUse allowed() const;
  uint64_t room_for_changes() const;  // after so many more bytes, only removals are allowed
  uint64_t room_for_waiting() const;  // so many bytes of changes may wait in memory for this disk
  // The space above the reserve and the ballast, if `freed` bytes were deleted.
  uint64_t spare(uint64_t freed) const;
  uint64_t drain_limit() const;
};

class DiskSpace {
 public:
  explicit DiskSpace(const DrainRoom& drain) : drain_(drain) {}

  // -- these wait for the disk
  void open(int directory);  // the descriptor of the log's directory; the ballast moves there
  void close();              // releases the ballast
  DiskReading read(uint64_t log_bytes);
  // The same, but it first takes or releases the ballast as the free space suggests.
  DiskReading adjust(uint64_t log_bytes);
  bool release_ballast();  // false: there was none

  // -- these do not
  void set_min_free(uint64_t bytes) { min_free_.store(bytes); }
  DiskReading last() const;

 private:
  DiskReading read_file(uint64_t log_bytes) NEEDS(file_mutex_);
  bool release() NEEDS(file_mutex_);

  const DrainRoom& drain_;
  std::atomic<uint64_t> min_free_{0};
  Mutex file_mutex_;
  Descriptor file_ GUARDED_BY(file_mutex_);
  uint64_t ballast_ GUARDED_BY(file_mutex_) = 0;
  bool is_held_ GUARDED_BY(file_mutex_) = false;
  bool can_allocate_ GUARDED_BY(file_mutex_) = true;
  mutable Mutex last_mutex_;
  DiskReading last_ GUARDED_BY(last_mutex_);
};

}  // namespace cobnut::aof
