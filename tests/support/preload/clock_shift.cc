// A library to preload into a server under test: it sets the clock that the server reads forward or
// back, by the seconds in a file that $COBNUT_CLOCK_SHIFT names (8 bytes, as the machine writes an
// int64_t). The file is mapped, so that a test may change it while the server runs.
//
// A second number may follow. So many seconds pass as if the machine were suspended: they also
// advance CLOCK_BOOTTIME, so the server sees no jump. Without it, the mapping reads as 0 there.
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <ctime>

namespace {

const std::atomic<int64_t>* shift_s = nullptr;

[[gnu::constructor]] void map_shift() {
  const char* path = getenv("COBNUT_CLOCK_SHIFT");
  const int fd = path != nullptr ? open(path, O_RDONLY | O_CLOEXEC) : -1;
  if (fd < 0) return;
  void* mapped = mmap(nullptr, 2 * sizeof(int64_t), PROT_READ, MAP_SHARED, fd, 0);
  close(fd);
  if (mapped != MAP_FAILED) shift_s = static_cast<const std::atomic<int64_t>*>(mapped);
}

}  // namespace

// The names of the C library's parameters are reserved.
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  const int result = static_cast<int>(syscall(SYS_clock_gettime, clock, time));
  if (result != 0 || shift_s == nullptr) return result;
  if (clock == CLOCK_REALTIME) time->tv_sec += shift_s[0] + shift_s[1];
  if (clock == CLOCK_BOOTTIME) time->tv_sec += shift_s[1];
  return result;
}
