#include "archive/owner/copy_mark.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>

#include "base/descriptor.h"
#include "base/files.h"
#include "base/text.h"

namespace cobnut::archive {
namespace {

constexpr char kCopyMark[] = "/copy";
constexpr size_t kCopyMarkBytesMax = 4096;

std::string text_of_copy(const std::string& url, const char* effect) {
  return "the data in dir are a copy, so this server archives nothing to " + printable(url) +
         effect + ". If it replaces the original, send ARCHIVE AS SUCCESSOR";
}

}  // namespace

std::string text_of_reading_copy(const std::string& url) {
  return text_of_copy(url, ", and only reads its stores");
}

std::string text_of_unarchived_copy(const std::string& url) { return text_of_copy(url, ""); }

// The file log/copy is written without fsync, because the main thread must not wait for the disk.
// Losing it in a crash is harmless, since each start writes it anew.
bool write_copy_mark(const std::string& log_directory, const std::string& text) {
  const std::string path = log_directory + kCopyMark;
  if (text.empty()) return unlink(path.c_str()) == 0 || errno == ENOENT;
  const Descriptor file(open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0640));
  return file.is_open() && write_all(file.get(), text + "\n");
}

std::string read_copy_mark(const std::string& log_directory) {
  const Descriptor file(open((log_directory + kCopyMark).c_str(), O_RDONLY | O_CLOEXEC));
  char buffer[kCopyMarkBytesMax];
  const ssize_t size = file.is_open() ? read(file.get(), buffer, sizeof buffer) : 0;
  const Bytes text(buffer, size > 0 ? static_cast<size_t>(size) : 0);
  return printable(text.substr(0, text.find('\n')));
}

}  // namespace cobnut::archive
