#include "persist/file_bytes.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace cobnut {
namespace {

Error file_error(const char* what) {
  return Error{std::string("cannot ") + what + strerror(errno)};
}

}  // namespace

Result<std::unique_ptr<FileBytes>> FileBytes::open(const std::string& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return file_error("open it: ");
  return take(file);
}

Result<std::unique_ptr<FileBytes>> FileBytes::take(int file) {
  Descriptor owned(file);
  struct stat file_stat {};
  if (fstat(file, &file_stat) != 0) return file_error("look at it: ");
  if (!S_ISREG(file_stat.st_mode)) return Error{"it is no regular file"};
  const auto size = static_cast<size_t>(file_stat.st_size);
  void* at = nullptr;
  if (size > 0) {
    // Newer kernels align a mapping of this length for huge pages.
    at = mmap(nullptr, whole_steps(size), PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE,
              -1, 0);
    if (at == MAP_FAILED) return file_error("find addresses for it: ");
  }
  return std::unique_ptr<FileBytes>(new FileBytes(owned.release(), static_cast<char*>(at), size));
}

Result<std::unique_ptr<FileBytes>> FileBytes::read(const std::string& path) {
  auto opened = open(path);
  if (!opened.ok()) return opened;
  FileBytes& file = **opened;
  // Faulting in small pages takes several times as long as the copy. A kernel may refuse the
  // advice.
  madvise(file.at_, file.size_, MADV_HUGEPAGE);
  file.bring(file.at_ + file.size_);
  file.file_.reset();
  if (!file.problem_.empty()) return Error{file.problem_};
  return opened;
}

FileBytes::~FileBytes() {
  if (begin_ < size_) munmap(at_ + begin_, whole_steps(size_) - begin_);
}

const char* FileBytes::bring(const char* end) {
  const auto wanted = static_cast<size_t>(end - at_);
  while (there_ < wanted && problem_.empty()) {
    const size_t to = std::min(size_, whole_steps(wanted));
    if (mprotect(at_ + there_, to - there_, PROT_READ | PROT_WRITE) != 0) {
      problem_ = file_error("get memory for it: ").message;
    } else if (copy(there_, at_ + there_, to - there_)) {
      there_ = to;
    }
  }
  return at_ + there_;
}

void FileBytes::forget(const char* end) {
  const size_t to = static_cast<size_t>(end - at_) / kStep * kStep;
  if (to <= begin_) return;
  munmap(at_ + begin_, to - begin_);
  begin_ = to;
}

bool FileBytes::copy(size_t at, char* to, size_t bytes) {
  while (bytes > 0 && problem_.empty()) {
    const ssize_t got = pread(file_.get(), to, bytes, static_cast<off_t>(at));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) problem_ = file_error("read it: ").message;
    if (got == 0) problem_ = "it became shorter while it was read";
    if (got <= 0) break;
    at += static_cast<size_t>(got);
    to += got;
    bytes -= static_cast<size_t>(got);
  }
  return problem_.empty();
}

}  // namespace cobnut
