// The bytes of a file, copied into memory as they are read. Nothing is mapped: a file that is cut
// meanwhile, or a disk that fails, would end the process with SIGBUS. Here it becomes an Error.
//
// Memory is taken for what was read and not yet forgotten, in steps of 1 MB. Owner: one thread.
#pragma once

#include <memory>
#include <string>

#include "base/descriptor.h"
#include "base/result.h"
#include "rdb/file_reader.h"

namespace cobnut {

class FileBytes final : public rdb::FileInput {
 public:
  static Result<std::unique_ptr<FileBytes>> open(const std::string& path);
  // An open file, which the object closes.
  static Result<std::unique_ptr<FileBytes>> take(int file);
  // Reads the whole file at once, and closes it.
  static Result<std::unique_ptr<FileBytes>> read(const std::string& path);
  ~FileBytes() override;

  Bytes bytes() const { return all(); }  // REQUIRES: read()

  // -- FileInput
  const char* bring(const char* end) override;
  void forget(const char* end) override;
  bool copy(size_t at, char* to, size_t bytes) override;
  std::string problem() const override { return problem_; }

 private:
  static constexpr size_t kStep = 1 << 20;  // bytes, a multiple of a page

  FileBytes(int file, char* at, size_t size) : file_(file), at_(at), size_(size) {
    all_ = {at, size};
  }

  static size_t whole_steps(size_t bytes) { return (bytes + kStep - 1) / kStep * kStep; }

  Descriptor file_;
  char* const at_;  // addresses for the whole file
  const size_t size_;
  size_t begin_ = 0, there_ = 0;  // the part that is in memory
  std::string problem_;
};

}  // namespace cobnut
