// A library to preload into a server under test: the disk of its AOF fills up, breaks or
// hangs, or the system allows no more threads. The file that $COBNUT_DISK_FAULT names says which (8
// bytes, as the machine writes an int64_t): one of tests/support/disk_fault.h. It is mapped, so
// that a test may change it while the server runs. So is the DiskWatch, if there is one.
// $COBNUT_THREADS_MAX says how many threads the process can start in all.
#include <fcntl.h>
#include <pthread.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <climits>
#include <cstdarg>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <string>

#include "tests/support/disk_fault.h"
#include "tests/support/preload/preload.h"

namespace {

using cobnut::test::DiskFault;
using cobnut::test::DiskWatch;
using cobnut::test::DumpFault;
using cobnut::test::fail_with;
using cobnut::test::hidden;
using cobnut::test::map_file_named_by;

const std::atomic<int64_t>* fault = nullptr;
DiskWatch* watch = nullptr;

[[gnu::constructor]] void map_files() {
  fault = map_file_named_by<std::atomic<int64_t>>("COBNUT_DISK_FAULT");
  watch = map_file_named_by<DiskWatch>("COBNUT_DISK_WATCH");
}

// What a call changes: an open file, or else the file of this name.
struct Target {
  int fd = -1;
  const char* name = nullptr;

  std::string path() const {
    if (name != nullptr) return name;
    char text[PATH_MAX];
    const std::string link = "/proc/self/fd/" + std::to_string(fd);
    const ssize_t size = readlink(link.c_str(), text, sizeof text);
    return {text, size > 0 ? static_cast<size_t>(size) : 0};
  }
};

// Stands before a call if the test wants that. The caller keeps the lock until the call is over.
[[nodiscard]] std::unique_lock<std::mutex> take_turn(const char* call, Target target) {
  static std::mutex turn;
  if (watch == nullptr || watch->state == DiskWatch::kFree) return {};
  std::unique_lock lock(turn);
  snprintf(watch->call, sizeof watch->call, "%s %s", call, target.path().c_str());
  DiskWatch::State stops = DiskWatch::kNextStops;
  watch->state.compare_exchange_strong(stops, DiskWatch::kStands);
  while (watch->state == DiskWatch::kStands) usleep(100);
  return lock;
}

bool is(DiskFault which) { return fault != nullptr && *fault == static_cast<int64_t>(which); }

bool hits_kept(DiskFault which, Target target) {
  if (!is(which) || !target.path().ends_with(".kept")) return false;
  if (watch != nullptr) watch->hits++;
  return true;
}

void wait_while_it_hangs(int fd) {
  const bool is_kept = hits_kept(DiskFault::kKeptHangs, {.fd = fd});
  while (is(is_kept ? DiskFault::kKeptHangs : DiskFault::kHangs)) usleep(1000);
}

bool is(DumpFault which) { return fault != nullptr && *fault == static_cast<int64_t>(which); }

// The file of a full sync has no name.
bool is_dump(int fd) {
  struct stat file {};
  if (fstat(fd, &file) != 0 || !S_ISREG(file.st_mode)) return false;
  return file.st_nlink == 0 || Target{.fd = fd}.path().ends_with(".rdb");
}

void delay_dump(int fd, size_t size) {
  if ((!is(DumpFault::kHangs) && !is(DumpFault::kSlow)) || !is_dump(fd)) return;
  if (watch != nullptr) watch->hits++;
  if (is(DumpFault::kSlow)) usleep(static_cast<useconds_t>(size));
  while (is(DumpFault::kHangs)) usleep(1000);
}

bool may_start_thread() {
  static std::atomic<int64_t> started{0};
  const char* const most = getenv("COBNUT_THREADS_MAX");
  return most == nullptr || started++ < strtoll(most, nullptr, 10);
}

ssize_t write_at(int fd, const void* bytes, size_t size, off_t offset) {
  wait_while_it_hangs(fd);
  const auto turn = take_turn("pwrite", {.fd = fd});
  if (is(DiskFault::kFull) || hits_kept(DiskFault::kKeptFull, {.fd = fd})) {
    // Half of it still finds room.
    return size > 64 ? syscall(SYS_pwrite64, fd, bytes, size / 2, offset) : fail_with(ENOSPC);
  }
  if (is(DiskFault::kWriteFails) || hits_kept(DiskFault::kKeptWriteFails, {.fd = fd}))
    return fail_with(EIO);
  return syscall(SYS_pwrite64, fd, bytes, size, offset);
}

int open_file(int directory, const char* path, int flags, va_list more) {
  static const auto open_at = hidden<int(int, const char*, int, ...)>("openat");
  const bool is_unnamed = (flags & O_TMPFILE) == O_TMPFILE;
  if (!is_unnamed && (flags & O_CREAT) == 0) return open_at(directory, path, flags);
  if (is_unnamed && is(DiskFault::kNoTmpfile)) return fail_with(EOPNOTSUPP);
  if (hits_kept(DiskFault::kKeptNotMade, {.name = path})) return fail_with(ENOSPC);
  const auto turn = take_turn("open", {.name = path});
  // NOLINTNEXTLINE(clang-analyzer-valist.Uninitialized): the callers have started it
  return open_at(directory, path, flags, va_arg(more, mode_t));
}

uint64_t free_on_small_disk() {
  constexpr int kDescriptorsMax = 256;
  off_t largest = 0;  // one file may be open twice
  for (int fd = 0; fd < kDescriptorsMax; fd++) {
    const std::string link = "/proc/self/fd/" + std::to_string(fd);
    struct stat file {};
    if (stat(link.c_str(), &file) != 0 || !S_ISREG(file.st_mode)) continue;
    const std::string path = Target{.fd = fd}.path();
    if ((file.st_nlink == 0 && path.find("memfd:") == std::string::npos) || path.ends_with(".rdb"))
      largest = std::max(largest, file.st_size);
  }
  return static_cast<uint64_t>(std::max<off_t>((8 << 20) - largest, 0));
}

}  // namespace

// The names of the C library's parameters are reserved.
// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)
extern "C" ssize_t pwrite(int fd, const void* bytes, size_t size, off_t offset) {
  return write_at(fd, bytes, size, offset);
}
extern "C" ssize_t pwrite64(int fd, const void* bytes, size_t size, off_t offset) {
  return write_at(fd, bytes, size, offset);
}
extern "C" ssize_t write(int fd, const void* bytes, size_t size) {
  static const auto write_bytes = hidden<ssize_t(int, const void*, size_t)>("write");
  delay_dump(fd, size);
  return write_bytes(fd, bytes, size);
}
extern "C" int open(const char* path, int flags, ...) {
  va_list more;
  va_start(more, flags);
  const int file = open_file(AT_FDCWD, path, flags, more);
  va_end(more);
  return file;
}
extern "C" int openat(int directory, const char* path, int flags, ...) {
  va_list more;
  va_start(more, flags);
  const int file = open_file(directory, path, flags, more);
  va_end(more);
  return file;
}
extern "C" int fdatasync(int fd) {
  if (is(DiskFault::kSyncHangs) && watch != nullptr) watch->hits++;
  while (is(DiskFault::kSyncHangs)) usleep(1000);
  wait_while_it_hangs(fd);
  const auto turn = take_turn("sync", {.fd = fd});
  if (is(DiskFault::kSyncFails) || hits_kept(DiskFault::kKeptSyncFails, {.fd = fd}))
    return fail_with(EIO);
  return static_cast<int>(syscall(SYS_fdatasync, fd));
}
extern "C" int fsync(int fd) {
  const auto turn = take_turn("sync", {.fd = fd});
  if (hits_kept(DiskFault::kKeptSyncFails, {.fd = fd})) return fail_with(EIO);
  return static_cast<int>(syscall(SYS_fsync, fd));
}
extern "C" int fstatvfs(int fd, struct statvfs* disk) noexcept {
  static const auto ask = hidden<int(int, struct statvfs*)>("fstatvfs");
  const int result = ask(fd, disk);
  if (result == 0 && is(DiskFault::kSmall)) disk->f_bavail = free_on_small_disk() / disk->f_frsize;
  return result;
}
extern "C" int ftruncate(int fd, off_t size) noexcept {
  const auto turn = take_turn("truncate", {.fd = fd});
  return static_cast<int>(syscall(SYS_ftruncate, fd, size));
}
extern "C" int renameat(int directory, const char* from, int new_directory,
                        const char* to) noexcept {
  const auto turn = take_turn("rename", {.name = to});
  return static_cast<int>(syscall(SYS_renameat, directory, from, new_directory, to));
}
extern "C" int unlinkat(int directory, const char* path, int flags) noexcept {
  const auto turn = take_turn("unlink", {.name = path});
  return static_cast<int>(syscall(SYS_unlinkat, directory, path, flags));
}
extern "C" int unlink(const char* path) noexcept { return unlinkat(AT_FDCWD, path, 0); }
extern "C" int pthread_create(pthread_t* thread, const pthread_attr_t* attributes,
                              void* (*body)(void*), void* argument) noexcept {
  static const auto create =
      hidden<int(pthread_t*, const pthread_attr_t*, void* (*)(void*), void*)>("pthread_create");
  if (is(DiskFault::kNoThreads) || !may_start_thread()) return EAGAIN;
  return create(thread, attributes, body, argument);
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
