// Appends records to segments. A record is copied into a write buffer, and has its address at once.
// One thread writes the full buffers in order. Until then they serve reads. A buffer whose write
// fails stays, and is tried again. Until the timeout such a disk only counts as slow.
//
// Any thread. Only the functions named await wait.
#pragma once

#include <array>
#include <atomic>
#include <condition_variable>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "base/mutex.h"
#include "base/worker.h"
#include "tier/disk.h"
#include "tier/segments.h"
#include "tier/state.h"

namespace cobnut::tier {

// Each has segments of its own, since values that have outlived one segment tend to stay.
enum class Lane : uint8_t { kDemoted, kCopied };

constexpr size_t kCollectorSegments = 2;  // the last free ones, which only Lane::kCopied gets
constexpr uint64_t kFullPercent = 90;  // the file is full when live bytes exceed this share of it

class SegmentWriter {
 public:
  SegmentWriter(Disk& disk, const Geometry& geometry, Segments& segments, const Tunables& settings,
                IoCounters& stats);
  Status start();

  struct Appended {
    Stub stub;
    Pin pin;  // keeps the record until an entry has the stub
  };
  // Nothing: there is no room() now. REQUIRES: the value is not empty, and both fit the geometry.
  std::optional<Appended> append(Lane lane, Bytes key, Bytes value);
  Room room(Lane lane = Lane::kDemoted);        // for a value of any size
  bool await_room(Lane lane = Lane::kDemoted);  // while it is kSoon. False: it is kNo
  void await_write(int64_t most_ms);            // until the next write has ended
  bool is_idle();                               // all full buffers are on the disk

  // False: the value is on the disk.
  bool copy_if_buffered(const Stub& stub, char* to);

  bool is_failing() const;          // the last write has failed, or this one has timed out
  bool has_refused_lately() const;  // room() was kNo within the last second
  Extent last_write();              // the first bytes of the last buffer that was written
  size_t memory_bytes() const { return memory_bytes_.load(); }  // total size of all write buffers

  // The collector tells whether it can evict keys. If so, a full tier has room soon.
  void expect_sweep(bool expects) { expects_sweep_.store(expects); }
  void note_transfer(int64_t began_ms);  // a write, or a read of the collector, has succeeded

 private:
  struct Buffer {
    Blocks blocks;
    size_t capacity = 0, used = 0;
    uint64_t address = 0;
    Pin pin;
    std::atomic<int> fillers{0};      // threads that are copying a record into it
    size_t segment_record_bytes = 0;  // not 0: it is the last buffer of its segment
  };
  using BufferPointer = std::unique_ptr<Buffer>;
  // Where a lane appends. It has a buffer whenever it has a segment.
  struct Tail {
    BufferPointer buffer;
    size_t record_bytes = 0;  // in the segment
  };

  Room room_locked(Lane lane) NEEDS(mutex_);
  Room find_room(Lane lane) NEEDS(mutex_);
  bool has_timed_out() const;
  size_t largest_buffer() const;
  bool has_buffer() NEEDS(mutex_);
  bool has_starved() NEEDS(mutex_);
  bool begin_buffer(Lane lane, size_t record_bytes) NEEDS(mutex_);
  size_t rest_of_segment(const Tail& tail) const;
  void drop_spare() NEEDS(mutex_);
  Blocks take_blocks(size_t bytes) NEEDS(mutex_);
  std::atomic<uint16_t>& buffers_in_segment(uint64_t address);
  void run();
  bool write(Buffer& buffer);
  void retire_front() NEEDS(mutex_);

  Disk& disk_;
  const Geometry geometry_;
  Segments& segments_;
  const Tunables& settings_;
  IoCounters& stats_;

  std::vector<std::atomic<uint16_t>> buffers_in_segments_;  // so that most reads take no mutex
  std::atomic<int64_t> writing_since_ms_{0};       // monotonic, of the first attempt; 0: no write
  mutable std::atomic<int64_t> found_late_ms_{0};  // monotonic: the grace of a write began
  std::atomic<int64_t> refused_ms_{INT64_MIN};     // monotonic
  std::atomic<bool> has_failed_{false}, expects_sweep_{false};
  std::atomic<size_t> memory_bytes_{0};

  Mutex mutex_;
  std::condition_variable_any has_written_;
  std::array<Tail, 2> tails_ GUARDED_BY(mutex_);       // by Lane
  std::deque<BufferPointer> full_ GUARDED_BY(mutex_);  // the first one may be being written
  std::vector<Blocks> spare_ GUARDED_BY(mutex_);
  size_t buffered_bytes_ GUARDED_BY(mutex_) = 0;
  Extent last_write_ GUARDED_BY(mutex_);
  int64_t starves_since_ms_ GUARDED_BY(mutex_) = 0;
  uint64_t freed_when_starved_ GUARDED_BY(mutex_) = UINT64_MAX;  // that value: it does not starve

  Worker worker_;
};

}  // namespace cobnut::tier
