#include "persist/aof/files/log_newest.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>

#include "base/descriptor.h"
#include "base/files.h"
#include "base/format.h"

namespace cobnut::aof {
namespace {

std::string newest_line(const NewestFile& newest) {
  return formatted("file={} bytes={} skipped-before={}\n", newest.number, newest.bytes,
                   newest.skipped_before);
}

uint64_t number_after(const std::string& line, const char* name) {
  const size_t at = line.find(name);
  return at == std::string::npos ? 0 : strtoull(line.c_str() + at + strlen(name), nullptr, 10);
}

}  // namespace

Result<NewestFile> read_newest(const std::string& directory) {
  constexpr size_t kBytesMax = 256;
  const std::string path = directory + "/" + kNewestName;
  const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.is_open() && (errno == ENOENT || errno == ENOTDIR)) return NewestFile{};
  char bytes[kBytesMax];
  const ssize_t got = file.is_open() ? pread(file.get(), bytes, sizeof bytes, 0) : -1;
  if (got < 0) return Error{"cannot read " + path + ": " + strerror(errno)};
  const std::string line(bytes, static_cast<size_t>(got));
  const NewestFile newest{
      .number = static_cast<uint32_t>(number_after(line, "file=")),
      .bytes = number_after(line, "bytes="),
      .skipped_before = static_cast<uint32_t>(number_after(line, "skipped-before="))};
  return line == newest_line(newest) ? newest : NewestFile{};
}

int write_newest(int directory, const NewestFile& newest) {
  return replace_file(directory, kNewestName, newest_line(newest));
}

int write_newest(const std::string& directory, const NewestFile& newest) {
  return replace_file(AT_FDCWD, directory + "/" + kNewestName, newest_line(newest));
}

}  // namespace cobnut::aof
