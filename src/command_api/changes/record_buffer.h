// The records of one batch of commands, one after another (record.h).
//
// The stream of changes copies a short batch, and the buffer is used again. A long batch is not
// copied: the stream takes over its block, and writes its frame header into the room before the
// records. Owner: the thread that holds the shards.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "base/bytes.h"

namespace cobnut {

class RecordBuffer {
 public:
  static constexpr size_t kRoomBytes = 32;  // the header of a frame
  static constexpr size_t kLongBytes = 256 << 10;

  // The string that records are appended to. REQUIRES: not sealed.
  std::string& text() {
    if (text_.empty()) [[unlikely]]
      text_.resize(kRoomBytes);
    return text_;
  }
  // Ends the batch.
  void seal() {
    if (text_.size() >= kRoomBytes + kLongBytes) [[unlikely]]
      long_ = std::make_shared<std::string>(std::exchange(text_, {}));
  }
  // Begins the next batch.
  void clear() {
    if (text_.size() > kRoomBytes) text_.erase(kRoomBytes);
    long_.reset();
  }

  Bytes records() const {
    const Bytes all = long_ != nullptr ? *long_ : text_;
    return all.empty() ? all : all.substr(kRoomBytes);
  }
  // The room and the records of a long batch that is sealed, or nullptr. The block has at most
  // twice their size. Only the room may be written.
  std::shared_ptr<char[]> block() const {
    return long_ != nullptr ? std::shared_ptr<char[]>(long_, long_->data()) : nullptr;
  }

 private:
  std::string text_;  // empty until the first record, so that an unused buffer allocates nothing
  std::shared_ptr<std::string> long_;
};

}  // namespace cobnut
