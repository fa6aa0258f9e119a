// Tracks where the append-only log has the last "whole record" of each key. A whole record gives
// the complete value by itself, such as SET or the first HSET. A compaction leaves that record
// where it is, if the value has not changed since (persist/aof/compactor/README.md).
//
// An entry has no room for a file name. So each shard numbers its whole records, and the entry
// keeps the low bits of that number. LogLocations knows which numbers lie in which file.
//
//   A1  Each whole record that the log gets is counted, in the order of the log. Code that reads
//       the log counts in the same way, so the n-th number of a file is its n-th whole record
//       for this shard.
//   A2  A key gets its location while its record is made. Each later change marks it as changed.
//   A3  It is always safe for a key to have no location, since the next compaction copies it.
//
// Owner: the thread that holds the shard.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace cobnut {

class LogLocation {
 public:
  // The group of log files that holds the record. Each area has its own sequence of record numbers.
  // kYoung and kOld are the two generations of files that compactions keep.
  enum class Area : uint8_t { kNone, kStream, kYoung, kOld };
  static constexpr size_t kAreas = 4;
  // How many record numbers a location can distinguish.
  static constexpr uint64_t kNumbers = uint64_t{1} << 29;

  LogLocation() = default;
  LogLocation(Area area, uint64_t number)
      : bits_(static_cast<uint32_t>(number) << kNumberAt | static_cast<uint32_t>(area)) {}

  Area area() const { return static_cast<Area>(bits_ & (kAreas - 1)); }
  explicit operator bool() const { return area() != Area::kNone; }
  uint32_t low_number() const { return bits_ >> kNumberAt; }
  bool is_changed() const { return (bits_ & kChanged) != 0; }
  LogLocation changed() const {
    LogLocation location = *this;
    location.bits_ |= kChanged;
    return location;
  }
  bool is_of_same_record(LogLocation other) const {
    return changed().bits_ == other.changed().bits_;
  }

 private:
  static constexpr uint32_t kChanged = kAreas;
  static constexpr int kNumberAt = 3;

  uint32_t bits_ = 0;
};
static_assert(sizeof(LogLocation) == 4);

// Hands out the record numbers of one shard, and remembers which log file holds which numbers.
class LogLocations {
 public:
  using Area = LogLocation::Area;
  // The consecutive record numbers that the shard has in one file. `file` is the serial number of a
  // file of the stream (log_stream.h), or the number of a file that a compaction has kept.
  struct Run {
    uint64_t first;
    uint32_t count;
    uint32_t file;
  };

  // Counts one whole record, and returns its location.
  LogLocation count(Area area) { return {area, of(area).next++}; }
  // Notes that `file` holds all records that were counted since the previous call.
  void note_file(Area area, uint32_t file) {
    Numbers& numbers = of(area);
    if (numbers.next == numbers.noted) return;
    if (numbers.runs.empty() || numbers.runs.back().file != file)
      numbers.runs.push_back({numbers.noted, 0, file});
    numbers.runs.back().count += static_cast<uint32_t>(numbers.next - numbers.noted);
    numbers.noted = numbers.next;
  }
  // Drops the runs of deleted files. REQUIRES: no entry has a location in those files.
  template <typename IsGone>
  void forget_files(Area area, IsGone is_gone) {
    std::erase_if(of(area).runs, [&](const Run& run) { return is_gone(run.file); });
  }

  uint64_t next(Area area) const { return of(area).next; }
  std::span<const Run> runs(Area area) const { return of(area).runs; }  // sorted by record number
  // Returns the distance from the oldest record number that an entry may still hold to next().
  uint64_t spread(Area area) const {
    return runs(area).empty() ? 0 : next(area) - runs(area).front().first;
  }
  // Returns the full record number of a location. REQUIRES: spread() <= LogLocation::kNumbers.
  uint64_t number_of(LogLocation location) const {
    const uint64_t last = next(location.area()) - 1;
    return last - (last - location.low_number()) % LogLocation::kNumbers;
  }

  void skip_for_test(Area area, uint64_t numbers) { of(area).next += numbers; }

 private:
  struct Numbers {
    uint64_t next = 0;
    uint64_t noted = 0;
    std::vector<Run> runs;
  };
  Numbers& of(Area area) { return areas_[static_cast<size_t>(area) - 1]; }
  const Numbers& of(Area area) const { return areas_[static_cast<size_t>(area) - 1]; }

  std::array<Numbers, LogLocation::kAreas - 1> areas_;
};

}  // namespace cobnut
