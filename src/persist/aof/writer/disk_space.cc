#include "persist/aof/writer/disk_space.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/disk_reserve.h"
#include "base/numbers.h"
#include "persist/aof/files/log_files.h"

namespace cobnut::aof {
namespace {

constexpr uint64_t kBallastBytesMax = 2 << 20;
constexpr uint64_t kBallastPartOfDisk = 16;  // on a smaller disk
constexpr uint64_t kStatBlockBytes = 512;
constexpr uint64_t kWaitingBytesMin = 64 << 10;

// A compaction that runs out of room would not give its copies back.
uint64_t room_to_finish(const DrainNeed& drain) { return drain.to_copy + drain.to_copy / 16; }

}  // namespace

uint64_t DiskReading::reserve() const { return std::max(min_free, 2 * ballast - held); }

// A small need fits into the reserve. The sixteenth lets pops go on while a compaction begins.
uint64_t DiskReading::drain_reserve() const {
  const uint64_t bytes = drain.bytes();
  if (bytes <= reserve() / 2) return 0;
  return std::max(beyond(bytes + bytes / 16, drain.copied), room_to_finish(drain));
}

// A compaction on a low disk leaves one and a half times floor() free. Its copies do not count as
// room here. After a crash they stay in the log, unless no change follows them.
uint64_t DiskReading::drain_limit() const {
  const bool is_at_risk = drain.bytes() > (is_low() ? 0 : reserve() / 2);
  return is_at_risk ? 2 * floor() + std::max(drain.bytes(), room_to_finish(drain)) : 0;
}

uint64_t DiskReading::room_until_next_limit() const {
  const uint64_t until_hold = endangers_drain() ? free : free - drain_limit();
  return is_low() ? until_hold : std::min(until_hold, free - reserve() - drain_reserve());
}

uint64_t DiskReading::floor() const {
  return std::max(ballast / 2, std::min(min_free, log_bytes) / 8);
}

DiskUse DiskReading::allowed() const {
  const uint64_t usable = free + held;
  if (!is_low()) return DiskUse::kGrow;
  if (free >= min_free / 4 && usable >= ballast * 3 / 2) return DiskUse::kChange;
  if (usable >= floor()) return DiskUse::kPop;
  return usable >= floor() / 2 ? DiskUse::kDelete : DiskUse::kFlush;
}

uint64_t DiskReading::room_for_changes() const {
  return std::min(beyond(free, min_free / 4), beyond(free + held, ballast * 3 / 2));
}

// While that much is written, as much may come again before the next reading.
uint64_t DiskReading::room_for_waiting() const {
  return std::max(beyond(free, reserve() + drain_reserve()) / 3 + reserve() / 8, kWaitingBytesMin);
}

uint64_t DiskReading::spare(uint64_t freed) const {
  return beyond(free + held + freed, ballast + std::max(ballast, min_free));
}

// This descriptor does not share the directory's lock.
void DiskSpace::open(int directory) {
  const int file = openat(directory, kLockName, O_RDWR | O_CLOEXEC);
  struct stat now {};
  struct stat before {};
  struct statvfs disk {};
  const bool is_known = fstat(file, &now) == 0 && fstatvfs(file, &disk) == 0;
  const MutexLock lock(file_mutex_);
  if (file_.is_open()) {
    const bool is_same = fstat(file_.get(), &before) == 0 && before.st_dev == now.st_dev &&
                         before.st_ino == now.st_ino;
    if (!is_same) release();
  }
  file_.reset(file);
  const uint64_t disk_bytes = is_known ? uint64_t{disk.f_blocks} * disk.f_frsize : 0;
  ballast_ = std::min(kBallastBytesMax, disk_bytes / kBallastPartOfDisk);
  is_held_ = ballast_ != 0 && static_cast<uint64_t>(now.st_blocks) * kStatBlockBytes >= ballast_;
  can_allocate_ = ballast_ != 0;
}

void DiskSpace::close() {
  const MutexLock lock(file_mutex_);
  if (!file_.is_open()) return;
  release();
  file_.reset();
}

DiskReading DiskSpace::read(uint64_t log_bytes) {
  const MutexLock lock(file_mutex_);
  return read_file(log_bytes);
}

DiskReading DiskSpace::adjust(uint64_t log_bytes) {
  const MutexLock lock(file_mutex_);
  const DiskReading before = read_file(log_bytes);
  // To take the ballast must not make the disk low.
  const uint64_t needed = ballast_ + std::max(ballast_, before.min_free);
  if (is_held_ && before.free < ballast_) {
    release();
  } else if (!is_held_ && can_allocate_ && file_.is_open() && before.free >= needed) {
    is_held_ = true;
    if (fallocate(file_.get(), FALLOC_FL_KEEP_SIZE, 0, static_cast<off_t>(ballast_)) != 0) {
      can_allocate_ = is_full(errno) || errno == EINTR;
      release();  // the part that it has got
    }
  } else {
    return before;
  }
  return read_file(log_bytes);
}

bool DiskSpace::release_ballast() {
  const MutexLock lock(file_mutex_);
  return release();
}

bool DiskSpace::release() {
  return std::exchange(is_held_, false) && ftruncate(file_.get(), 0) == 0;
}

DiskReading DiskSpace::read_file(uint64_t log_bytes) {
  const DiskReading reading{.free = std::min(free_disk_of(file_.get()), DiskReading::kUnknown),
                            .min_free = std::min(min_free_.load(), DiskReading::kUnknown),
                            .ballast = ballast_,
                            .held = is_held_ ? ballast_ : 0,
                            .log_bytes = log_bytes,
                            .drain = drain_.need()};
  const MutexLock lock(last_mutex_);
  last_ = reading;
  return reading;
}

DiskReading DiskSpace::last() const {
  const MutexLock lock(last_mutex_);
  return last_;
}

}  // namespace cobnut::aof
