#include "base/sync_folder.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>

namespace cobnut {

int sync_directory(int directory) {
  if (fsync(directory) == 0 || errno == EINVAL || errno == EBADF) return 0;
  return errno;
}

int sync_directory(const std::string& path) {
  const int directory = open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (directory < 0) return errno;
  const int error = sync_directory(directory);
  close(directory);
  return error;
}

}  // namespace cobnut
