// The bytes that a client sent and that have not run yet. They lie in the turn's arena, or, if they
// are still there after the turn, in a buffer of their own.
//
// A big argument (RequestParser::kBigArg) of an incomplete request is received into a block of its
// own, so that the command can keep the block instead of copying the argument. The bytes after the
// argument follow in the input as if the argument had not been there.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "base/arena.h"
#include "base/bytes.h"
#include "resp/big_arg.h"

namespace cobnut {

class Input {
 public:
  ~Input();
  Input() = default;
  Input(const Input&) = delete;
  Input& operator=(const Input&) = delete;

  Bytes unread() const { return {data_ + begin_, end_ - begin_}; }
  void consume(size_t n) { begin_ += n; }
  // What was consumed from here on is unread again. REQUIRES: that was in this turn, with no read
  // since.
  void unconsume(const char* from) { begin_ = static_cast<size_t>(from - data_); }

  // Where the next bytes are to be received: room for at least `least`, or the rest of a big
  // argument. Then call received() with the number of bytes that came. If a buffer cannot grow for
  // lack of memory, the room is smaller, and may be empty.
  Arena::Window window(Arena& arena, size_t least);
  void received(Arena& arena, size_t n);
  size_t big_arg_missing() const { return big_args_ ? big_args_->missing : 0; }

  // Gives the argument that begins at `arriving` and ends 2 bytes before `wanted` a block of its
  // own. nullptr: it stays where it is, because it is short, or because most of it has arrived
  // already.
  const char* land(size_t wanted, size_t arriving);
  bool has_big_args() const { return big_args_ != nullptr; }
  // The big arguments of the first request. Its command may take their blocks until the end of the
  // turn in which the request is consumed. nullptr: it has none.
  std::vector<BigArg>* big_args() const { return big_args_ ? &big_args_->args : nullptr; }
  void consumed_big_args() { big_args_->consumed = true; }

  // Both are for the end of the turn, when there are no views into the input any more.
  // Frees the big arguments of a request that was consumed.
  void drop_consumed();
  // Moves the bytes that are left into a buffer that outlives the turn, or frees that buffer if
  // none are left. `wanted`: bytes that the next request is known to need; 0: unknown.
  void settle(size_t wanted = 0);
  size_t bytes() const {  // unread, big arguments included
    return end_ - begin_ + (big_args_ == nullptr ? 0 : big_args_->bytes());
  }

 private:
  // A struct of its own, since few clients ever need one and an idle connection should be small.
  struct BigArgs {
    std::vector<BigArg> args;
    size_t missing = 0;     // bytes that the last argument still lacks
    bool consumed = false;  // their request has been consumed
    size_t bytes() const;   // the total received so far
  };

  void grow(size_t least);
  void take_buffer(size_t capacity);
  void free_buffer();

  char* data_ = nullptr;
  size_t begin_ = 0;
  size_t end_ = 0;
  size_t capacity_ = 0;  // 0: data_ lies in the arena
  std::unique_ptr<BigArgs> big_args_;
};

}  // namespace cobnut
