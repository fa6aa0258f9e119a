#include "store_program/bucket/whole_file.h"

#include <sys/stat.h>

#include <cerrno>
#include <cstdio>
#include <memory>

namespace cobnut::store_program::bucket {

int read_whole_file(const std::string& path, size_t bytes_max, std::string& content) {
  const std::unique_ptr<FILE, int (*)(FILE*)> file(fopen(path.c_str(), "rbe"), fclose);
  struct stat about {};
  if (!file || fstat(fileno(file.get()), &about) != 0) return errno;
  if (S_ISDIR(about.st_mode)) return EISDIR;
  if (static_cast<size_t>(about.st_size) > bytes_max) return EFBIG;
  content.resize(static_cast<size_t>(about.st_size));
  content.resize(fread(content.data(), 1, content.size(), file.get()));
  return ferror(file.get()) != 0 ? errno : 0;
}

}  // namespace cobnut::store_program::bucket
