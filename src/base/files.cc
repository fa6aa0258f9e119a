#include "base/files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <memory>

#include "base/descriptor.h"

namespace cobnut {

std::string current_directory() {
  char path[PATH_MAX];
  return getcwd(path, sizeof path) != nullptr ? path : "";
}

std::string parent_of(const std::string& path) {
  const size_t slash = path.rfind('/');
  return slash == std::string::npos ? "." : slash == 0 ? "/" : path.substr(0, slash);
}

std::string first_word_in(const std::string& path) {
  std::string word;
  std::ifstream(path) >> word;
  return word;
}

int read_whole_file(FILE* file, size_t bytes_max, std::string& content) {
  struct stat about {};
  if (fstat(fileno(file), &about) != 0) return errno;
  const size_t known = S_ISREG(about.st_mode) ? static_cast<size_t>(about.st_size) : 0;
  if (known > bytes_max) return EFBIG;
  size_t size = 0;
  do {  // Pipes and the files of /proc have no known size.
    content.resize(std::max(known + 1, size + BUFSIZ));
    size += fread(content.data() + size, 1, content.size() - size, file);
    if (size > bytes_max) return EFBIG;
  } while (size == content.size());
  content.resize(size);
  return ferror(file) != 0 ? errno : 0;
}

int read_whole_file(const std::string& path, size_t bytes_max, std::string& content) {
  const std::unique_ptr<FILE, int (*)(FILE*)> file(fopen(path.c_str(), "rbe"), fclose);
  return file ? read_whole_file(file.get(), bytes_max, content) : errno;
}

// Not every file system supports O_TMPFILE.
int open_unnamed_file(const std::string& directory) {
  const int file = open(directory.c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
  if (file >= 0 || (errno != EOPNOTSUPP && errno != EISDIR && errno != EINVAL)) return file;
  std::string name = directory + "/temp-XXXXXX";
  const int named = mkostemp(name.data(), O_CLOEXEC);
  if (named >= 0) unlink(name.c_str());
  return named;
}

int create_empty_file(const std::string& path) {
  const int file = open(path.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0640);
  return file >= 0 && close(file) == 0 ? 0 : errno;
}

bool write_all(int file, Bytes bytes) {
  while (!bytes.empty()) {
    const ssize_t written = write(file, bytes.data(), bytes.size());
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) return false;
    bytes.remove_prefix(static_cast<size_t>(written));
  }
  return true;
}

int sync_file(const std::string& path) {
  const Descriptor file(open(path.c_str(), O_RDWR | O_CLOEXEC));
  return file.is_open() && fsync(file.get()) == 0 ? 0 : errno;
}

int sync_directory(int directory) {
  if (fsync(directory) == 0 || errno == EINVAL || errno == EBADF) return 0;
  return errno;
}

int sync_directory(const std::string& path) {
  const Descriptor directory(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return directory.is_open() ? sync_directory(directory.get()) : errno;
}

int sync_parent(const std::string& path) {
  const int error = sync_directory(parent_of(path));
  return error == EACCES ? 0 : error;
}

int replace_file(int directory, const std::string& name, Bytes content) {
  constexpr mode_t kMode = 0640;
  return replace_file(directory, name, name + ".new", kMode, [content](int file) {
    const ssize_t written = pwrite(file, content.data(), content.size(), 0);
    if (written < 0) return errno;
    if (written < std::ssize(content)) return ENOSPC;
    return fdatasync(file) == 0 ? 0 : errno;
  });
}

int replace_file(int directory, const std::string& name, const std::string& temporary, mode_t mode,
                 const std::function<int(int file)>& fill) {
  Descriptor file(
      openat(directory, temporary.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode));
  if (!file.is_open()) return errno;
  int error = fill(file.get());
  file.reset();
  if (error == 0 && renameat(directory, temporary.c_str(), directory, name.c_str()) != 0)
    error = errno;
  if (error != 0) unlinkat(directory, temporary.c_str(), 0);
  return error;
}

int replace_file_durably(const std::string& path, Bytes content) {
  const int error = replace_file(AT_FDCWD, path, content);
  return error == 0 ? sync_parent(path) : error;
}

Status rename_durably(const std::string& from, const std::string& to) {
  if (rename(from.c_str(), to.c_str()) != 0)
    return Error{"cannot rename " + from + " to " + to + ": " + strerror(errno)};
  if (const int error = sync_directory(parent_of(to)); error != 0)
    return Error{"cannot sync the folder of " + to + ": " + strerror(error)};
  return Ok{};
}

}  // namespace cobnut
