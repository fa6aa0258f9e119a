// The bytes of a file for tests: exactly those that were asked for are there, and the others look
// like something else.
#pragma once

#include <algorithm>
#include <string>
#include <utility>

#include "rdb/file_reader.h"

namespace cobnut::rdb {

class TestFile final : public FileInput {
 public:
  explicit TestFile(std::string bytes) : bytes_(std::move(bytes)), there_(bytes_.size(), '?') {
    all_ = there_;
  }

  const char* bring(const char* end) override {
    const auto to = static_cast<size_t>(end - there_.data());
    if (to > end_) std::copy_n(bytes_.data() + end_, to - end_, there_.data() + end_);
    end_ = std::max(end_, to);
    return there_.data() + end_;
  }
  void forget(const char* end) override {
    const auto to = static_cast<size_t>(end - there_.data());
    std::fill(there_.data() + forgotten_, there_.data() + to, '!');
    forgotten_ = to;
  }
  size_t held() const { return end_ - forgotten_; }  // bytes in memory
  bool copy(size_t at, char* to, size_t bytes) override {
    return bytes_.copy(to, bytes, at) == bytes;
  }
  std::string problem() const override { return {}; }

 private:
  const std::string bytes_;
  std::string there_;
  size_t end_ = 0, forgotten_ = 0;
};

}  // namespace cobnut::rdb
