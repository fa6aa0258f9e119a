// Reads a regular file into memory. Any thread.
#pragma once

#include <cstddef>
#include <string>

namespace cobnut::store_program::bucket {

// Returns 0 or an errno, which is EFBIG for a file beyond `bytes_max`.
[[nodiscard]] int read_whole_file(const std::string& path, size_t bytes_max, std::string& content);

}  // namespace cobnut::store_program::bucket
