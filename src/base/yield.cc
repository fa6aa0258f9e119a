#include "base/yield.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"

namespace cobnut {
namespace {

constexpr off_t kFilePieceBytes = 512 << 10;

}  // namespace

void yield_core() {
  static constinit thread_local YieldBudget budget;
  if (!budget.is_due_after_step(monotonic_clock_us())) return;
  sched_yield();
  budget.end_yield(monotonic_clock_us());
}

// The last piece is left to the sync, so a short one costs no further system call.
void start_writeback(int file, uint64_t begin, uint64_t end) {
  for (; begin + kFilePieceBytes < end; begin += kFilePieceBytes) {
    sync_file_range(file, static_cast<off_t>(begin), kFilePieceBytes, SYNC_FILE_RANGE_WRITE);
    yield_core();
  }
}

void drop_cached_pages(const std::string& path) {
  const int file = open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
  if (file < 0) return;
  struct stat status {};
  fstat(file, &status);
  for (off_t at = 0; at < status.st_size; at += kFilePieceBytes) {
    posix_fadvise(file, at, kFilePieceBytes, POSIX_FADV_DONTNEED);
    yield_core();
  }
  close(file);
}

}  // namespace cobnut
