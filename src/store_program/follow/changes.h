// The keys that one or more transactions have changed.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace cobnut::store_program {

// Limits the keys that are buffered for one subscriber. A change that exceeds a limit covers all
// keys.
struct BufferedLimits {
  size_t keys_max = 1'000'000;
  size_t bytes_max = 64 << 20;
};

// A change that has a path holds no key, but the values with which a lookup finds keys (P9). Each
// of them is followed by kValueEnd, which no text of PostgreSQL contains.
using PathId = uint16_t;
constexpr PathId kNoPath = 0;
constexpr char kValueEnd = '\0';

class Changes {
 public:
  void add(Bytes key, PathId path = kNoPath) {
    paths_.push_back(path);
    text_ += key;
    ends_.push_back(text_.size());
  }
  // Any row may have changed. This frees the keys.
  void cover_all() {
    std::string().swap(text_);
    std::vector<uint32_t>().swap(ends_);
    std::vector<PathId>().swap(paths_);
    covers_all_ = true;
  }

  bool covers_all() const { return covers_all_; }
  size_t count() const { return ends_.size(); }
  size_t bytes() const { return text_.size(); }
  PathId path(size_t index) const { return paths_[index]; }
  Bytes key(size_t index) const {
    const size_t begin = index == 0 ? 0 : ends_[index - 1];
    return Bytes(text_).substr(begin, ends_[index] - begin);
  }

 private:
  std::string text_;  // all keys, one after the other
  std::vector<uint32_t> ends_;
  std::vector<PathId> paths_;
  bool covers_all_ = false;
};

}  // namespace cobnut::store_program
