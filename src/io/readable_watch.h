// Lets a loop poll a descriptor that is no connection. Owner: the loop's thread.
#pragma once

#include <functional>
#include <utility>

#include "io/loop.h"
#include "io/stream.h"

namespace cobnut {

class ReadableWatch {
 public:
  // The loop calls `on_readable` in each poll while the descriptor is readable.
  explicit ReadableWatch(std::function<void()> on_readable)
      : on_readable_(std::move(on_readable)) {}
  ReadableWatch(const ReadableWatch&) = delete;
  ReadableWatch& operator=(const ReadableWatch&) = delete;

  [[nodiscard]] bool open(Loop& loop, int descriptor);  // False: the system has refused
  void close();  // The loop has to run once more before this object is destroyed.

 private:
  const std::function<void()> on_readable_;
  PollHandle handle_;
  bool is_open_ = false;
};

}  // namespace cobnut
