// A library to preload into a server under test: the disk of its data log fills up, breaks or
// hangs, or the system allows no more threads. The file that $COBNUT_DISK_FAULT names says which (8
// bytes, as the machine writes an int64_t): one of tests/disk_fault.h. It is mapped, so that a test
// may change it while the server runs.
// NOLINTNEXTLINE(clang-diagnostic-reserved-macro-identifier): the name is that of libc
#undef _FORTIFY_SOURCE  // it would define open() in <fcntl.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdarg>
#include <cstdint>
#include <cstdlib>

#include "tests/disk_fault.h"

namespace {

using cobnut::test::DiskFault;

const std::atomic<int64_t>* fault = nullptr;

[[gnu::constructor]] void map_fault() {
  const char* path = getenv("COBNUT_DISK_FAULT");
  const int fd = path != nullptr ? open(path, O_RDONLY | O_CLOEXEC) : -1;
  if (fd < 0) return;
  void* mapped = mmap(nullptr, sizeof(int64_t), PROT_READ, MAP_SHARED, fd, 0);
  close(fd);
  if (mapped != MAP_FAILED) fault = static_cast<const std::atomic<int64_t>*>(mapped);
}

bool is(DiskFault which) { return fault != nullptr && *fault == static_cast<int64_t>(which); }

void wait_while_it_hangs() {
  while (is(DiskFault::kHangs)) usleep(1000);
}

ssize_t write_at(int fd, const void* bytes, size_t size, off_t offset) {
  wait_while_it_hangs();
  if (is(DiskFault::kFull)) {
    // Half of it still finds room.
    if (size > 64) return syscall(SYS_pwrite64, fd, bytes, size / 2, offset);
    errno = ENOSPC;
    return -1;
  }
  if (is(DiskFault::kWriteFails)) {
    errno = EIO;
    return -1;
  }
  return syscall(SYS_pwrite64, fd, bytes, size, offset);
}

int open_file(const char* path, int flags, va_list more) {
  const bool is_unnamed = (flags & O_TMPFILE) == O_TMPFILE;
  if (is_unnamed && is(DiskFault::kNoTmpfile)) {
    errno = EOPNOTSUPP;
    return -1;
  }
  // NOLINTNEXTLINE(clang-analyzer-valist.Uninitialized): the callers have started it
  const mode_t mode = is_unnamed || (flags & O_CREAT) != 0 ? va_arg(more, mode_t) : 0;
  return openat(AT_FDCWD, path, flags, mode);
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
extern "C" int open(const char* path, int flags, ...) {
  va_list more;
  va_start(more, flags);
  const int file = open_file(path, flags, more);
  va_end(more);
  return file;
}
extern "C" int fdatasync(int fd) {
  wait_while_it_hangs();
  if (is(DiskFault::kSyncFails)) {
    errno = EIO;
    return -1;
  }
  return static_cast<int>(syscall(SYS_fdatasync, fd));
}
extern "C" int pthread_create(pthread_t* thread, const pthread_attr_t* attributes,
                              void* (*body)(void*), void* argument) noexcept {
  using Create = int (*)(pthread_t*, const pthread_attr_t*, void* (*)(void*), void*);
  static const auto create = reinterpret_cast<Create>(dlsym(RTLD_NEXT, "pthread_create"));
  return is(DiskFault::kNoThreads) ? EAGAIN : create(thread, attributes, body, argument);
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
