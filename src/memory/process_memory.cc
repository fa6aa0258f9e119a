#include "memory/process_memory.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstdint>

#include "base/bytes.h"
#include "base/numbers.h"

namespace cobnut {
namespace {

struct Resident {  // bytes
  size_t all = 0;
  size_t of_files = 0;  // the kernel can take these back
};

Resident read_resident() {
  static const int statm = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
  char line[128];  // numbers of pages: mapped, resident, resident of files, and others
  const ssize_t length = pread(statm, line, sizeof line, 0);
  if (length <= 0) return {};
  Bytes rest(line, static_cast<size_t>(length));
  const auto next = [&] {
    rest.remove_prefix(rest.find(' ') + 1);
    const uint64_t pages = parse_uint(rest.substr(0, rest.find(' '))).value_or(0);
    return pages * system_page_bytes();
  };
  return {.all = next(), .of_files = next()};
}

}  // namespace

size_t system_page_bytes() { return static_cast<size_t>(sysconf(_SC_PAGESIZE)); }

size_t resident_bytes() { return read_resident().all; }

size_t anonymous_resident_bytes() {
  const Resident resident = read_resident();
  return resident.all - resident.of_files;
}

// It keeps the highest aligned part of a mapping of twice the size. The kernel maps downwards, so
// that part touches the one before, and both count as one against vm.max_map_count.
char* map_aligned(size_t bytes) {
  void* const mapped =
      mmap(nullptr, 2 * bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (mapped == MAP_FAILED) return nullptr;
  const size_t after = reinterpret_cast<uintptr_t>(mapped) % bytes;
  char* const memory = static_cast<char*>(mapped) + bytes - after;
  munmap(mapped, bytes - after);
  if (after > 0) munmap(memory + bytes, after);
  madvise(memory, bytes, MADV_NOHUGEPAGE);
  return memory;
}

}  // namespace cobnut
