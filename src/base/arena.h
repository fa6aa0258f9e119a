// The memory of one turn of a loop: what is read from sockets, arrays of arguments, small replies.
// It is taken piece by piece from blocks of 256 KiB, and reset() frees all of it at once, after the
// turn's output is written. No view into it may outlive the turn (I18): reset() poisons the memory,
// so that AddressSanitizer reports one that does. Owner: one loop's thread.
#pragma once

#include <cstddef>
#include <vector>

namespace cobnut {

class Arena {
 public:
  static constexpr size_t kBlockBytes =
      256 * 1024;  // an eighth of a common L2, larger than a TCP receive of a turn

  Arena();
  Arena(const Arena&) = delete;
  Arena& operator=(const Arena&) = delete;
  ~Arena();

  // The free rest of the current block, at least `least` bytes (a new block when it is less).
  // Nothing is taken until advance(); what was advanced before stays where it is.
  struct Window {
    char* begin;
    char* end;
  };
  Window window(size_t least);
  void advance(char* to);  // takes [window.begin, to)

  void* allocate(size_t bytes);  // aligned to 16
  template <typename T>
  T* allocate_array(size_t count) {
    return static_cast<T*>(allocate(count * sizeof(T)));
  }

  size_t used() const { return used_before_ + static_cast<size_t>(cursor_ - block_); }
  void reset();
  void shrink();  // gives the memory of earlier turns back, unless a turn has begun

 private:
  void next_block(size_t least);

  char* cursor_ = nullptr;
  char* block_ = nullptr;
  char* end_ = nullptr;
  size_t used_before_ = 0;  // bytes in the blocks before the current one
  struct Block {
    char* data;
    size_t bytes;
  };
  std::vector<Block> blocks_;  // a few are kept over turns
  size_t current_ = 0;
};

}  // namespace cobnut
