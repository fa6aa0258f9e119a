#include "base/disk_reserve.h"

#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <string>

#include "base/format.h"

namespace cobnut {

uint64_t free_disk_of(int file) {
  struct statvfs file_stat {};
  return fstatvfs(file, &file_stat) == 0 ? uint64_t{file_stat.f_bavail} * file_stat.f_frsize
                                         : UINT64_MAX;
}

Descriptor copy_to_memory(int file, uint64_t size) {
  Descriptor memory(memfd_create("snapshot", MFD_CLOEXEC));
  for (off_t copied = 0; memory.is_open() && static_cast<uint64_t>(copied) < size;) {
    if (sendfile(memory.get(), file, &copied, size - static_cast<uint64_t>(copied)) <= 0) return {};
  }
  return memory;
}

Status DiskReserve::admit(int file, uint64_t size, uint64_t more) const {
  const uint64_t grown = size + more;
  if (min_free_bytes == 0 || grown >> 20 == size >> 20) return Ok{};
  const uint64_t free = free_disk_of(file);
  const uint64_t spare = free - std::min(free, min_free_bytes);
  if (spare >= more + std::min(grown, min_free_bytes)) return Ok{};
  if (has_refused != nullptr) has_refused->store(true);
  return Error{
      formatted("the disk has only {} MiB free, and the data log needs its reserve (min-free-disk)",
                free >> 20)};
}

}  // namespace cobnut
