// What a disk gives to a program that does nothing else.
//
//   tier_disk DIRECTORY FILE_MIB READS READ_BYTES DEPTH
//
// Writes an unnamed file in order, 1 MiB at a time. Then it reads at random places by native AIO,
// with DEPTH reads under way. Both bypass the page cache. Prints the bytes written a second and the
// reads a second.
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <random>
#include <vector>

namespace {

constexpr long kMib = 1 << 20;
constexpr long kBlockBytesMin = 512, kBlockBytesMax = 4096;
constexpr long kDepthMax = 256, kReadBytesMax = 32 << 10;
constexpr long kSlotBytes = kReadBytesMax + 2 * kBlockBytesMax;  // a read grows at both ends

alignas(kBlockBytesMax) char write_buffer[kMib];
alignas(kBlockBytesMax) char read_buffers[kDepthMax][kSlotBytes];

using Clock = std::chrono::steady_clock;

void check(bool is_done, const char* what) {
  if (is_done) return;
  fprintf(stderr, "tier_disk: cannot ");
  perror(what);
  exit(1);
}

double per_second(long count, Clock::time_point began) {
  return static_cast<double>(count) / std::chrono::duration<double>(Clock::now() - began).count();
}

double write_rate(int file, long file_bytes) {
  std::generate_n(write_buffer, kMib, std::mt19937(1));
  const auto began = Clock::now();
  for (long offset = 0; offset < file_bytes; offset += kMib)
    check(pwrite(file, write_buffer, kMib, offset) == kMib, "write");
  return per_second(file_bytes, began);
}

// A device refuses a direct read of less than its logical block.
long block_bytes(int file) {
  return pread(file, read_buffers[0], kBlockBytesMin, 0) > 0 ? kBlockBytesMin : kBlockBytesMax;
}

double read_rate(int file, long file_bytes, long reads, long read_bytes, long depth) {
  aio_context_t context = 0;
  check(syscall(SYS_io_setup, depth, &context) == 0, "set up AIO");
  std::vector<iocb> slots(depth);
  std::vector<io_event> events(depth);
  std::vector<iocb*> idle(depth);
  for (long i = 0; i < depth; i++) {
    slots[i].aio_lio_opcode = IOCB_CMD_PREAD;
    slots[i].aio_fildes = file;
    slots[i].aio_buf = reinterpret_cast<uintptr_t>(read_buffers[i]);
    idle[i] = &slots[i];
  }
  const long block = block_bytes(file);
  std::mt19937_64 random(1);
  std::uniform_int_distribution<long> offsets(0, file_bytes - read_bytes);

  const auto began = Clock::now();
  long done = 0;
  for (; done < reads; done += std::ssize(idle)) {
    for (iocb* slot : idle) {
      const long offset = offsets(random);
      slot->aio_offset = offset / block * block;
      slot->aio_nbytes = (offset % block + read_bytes + block - 1) / block * block;
    }
    check(syscall(SYS_io_submit, context, idle.size(), idle.data()) == std::ssize(idle),
          "submit reads");
    const long count = syscall(SYS_io_getevents, context, 1L, depth, events.data(), nullptr);
    check(count > 0, "await reads");
    idle.resize(count);
    for (long i = 0; i < count; i++) {
      idle[i] = reinterpret_cast<iocb*>(events[i].obj);
      if (events[i].res < 0) errno = static_cast<int>(-events[i].res);
      check(events[i].res >= read_bytes, "read");
    }
  }
  return per_second(done, began);
}

}  // namespace

int main(int argc, char** argv) {
  const auto number = [&](int i) { return argc == 6 ? atol(argv[i]) : 0; };
  const long file_bytes = number(2) * kMib, reads = number(3);
  const long read_bytes = number(4), depth = number(5);
  if (std::min({file_bytes, reads, read_bytes, depth}) < 1 || read_bytes > kReadBytesMax ||
      depth > kDepthMax) {
    fprintf(stderr, "usage: tier_disk DIRECTORY FILE_MIB READS READ_BYTES(1-%ld) DEPTH(1-%ld)\n",
            kReadBytesMax, kDepthMax);
    return 1;
  }
  const int file = open(argv[1], O_RDWR | O_TMPFILE | O_DIRECT, 0600);
  check(file >= 0 && fallocate(file, 0, 0, file_bytes) == 0, "make the file");
  const double written = write_rate(file, file_bytes);
  printf("%.0f %.0f\n", written, read_rate(file, file_bytes, reads, read_bytes, depth));
}
