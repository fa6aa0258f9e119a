// What the process as a whole has of the system's memory. Any thread.
#pragma once

#include <cstddef>

namespace cobnut {

size_t system_page_bytes();  // 4 KiB; on arm64 also 16 or 64 KiB

// 0: the system does not tell. One system call: the file that it reads stays open.
size_t resident_bytes();
size_t anonymous_resident_bytes();  // without pages of files, which the kernel can take back

// Maps memory that is aligned to its size, a power of two, without huge pages. nullptr: no memory.
char* map_aligned(size_t bytes);

}  // namespace cobnut
