// A file that extends memory: values are appended to it, and read by their address. It knows no
// keyspace. README.md describes the whole.
//
// Any thread. It outlives all stubs, pins, loads and readers.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "tier/disk_reader.h"
#include "tier/read_errors.h"
#include "tier/segment_writer.h"
#include "tier/state.h"
#include "tier/value_load.h"

namespace cobnut::tier {

class Tier {
  // First, since the others use it.
  const std::unique_ptr<Disk> disk_;

 public:
  static Result<std::unique_ptr<Tier>> open(std::unique_ptr<Disk> disk, const Geometry& geometry);

  const Geometry geometry;
  Tunables settings;
  IoCounters stats;
  Segments segments{geometry};
  LoadTable loads{segments};
  ReadErrors read_errors{geometry, segments, settings};
  SegmentWriter writer{*disk_, geometry, segments, settings, stats};

  Result<std::unique_ptr<DiskReader>> open_reader(bool with_descriptor);

  // -- these wait for the disk, up to the timeout
  // A load that has ended. It costs no read if somebody keeps the value from reading ahead.
  // REQUIRES: as for LoadTable::join().
  LoadPointer read_in_place(const Stub& stub, const WaitCallback& on_wait = {});
  void read(std::span<const LoadPointer> wanted,
            const WaitCallback& on_wait = {});                 // as a DiskReader
  Fault read_segment(const Pin& segment, std::string& bytes);  // REQUIRES: it is sealed
  void probe();  // after a timeout or an error: finds out whether the disk works again

  bool reads_time_out() const { return timed_out_at_.load() != kNoTimeout; }
  Forced forced() const { return settings.forced.load(std::memory_order_relaxed); }
  // Write buffers, loads and the collector use it. maxmemory does not count it.
  size_t memory_bytes() const {
    return writer.memory_bytes() + loads.memory_bytes() + collector_bytes.load();
  }
  std::atomic<size_t> collector_bytes{0};

 private:
  friend class DiskReader;
  static constexpr uint64_t kNoTimeout = UINT64_MAX;

  Tier(std::unique_ptr<Disk> disk, const Geometry& its_geometry)
      : disk_(std::move(disk)), geometry(its_geometry) {}
  LoadPointer read_bytes(uint64_t address, size_t bytes);
  std::unique_ptr<DiskReader> take_reader(const WaitCallback& on_wait);
  void give_back(std::unique_ptr<DiskReader> reader);
  void note_timeout(uint64_t address);
  // Judges a ValueLoad's read that has failed for the second time.
  Fault note_failure(const Stub& stub, bool is_value, int error);
  bool is_readable(const Extent& extent);

  std::atomic<uint64_t> timed_out_at_{kNoTimeout};  // an address
  std::atomic<int64_t> next_warning_ms_{0};         // monotonic
  Mutex mutex_;                                     // a leaf
  // For threads that wait. There are as many as have ever waited at once.
  std::vector<std::unique_ptr<DiskReader>> idle_readers_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::tier
