// Owns a file descriptor, and closes it. Closing leaves errno as it is. One thread at a time.
#pragma once

#include <unistd.h>

#include <cerrno>
#include <utility>

namespace cobnut {

class Descriptor {
 public:
  Descriptor() = default;
  explicit Descriptor(int number) : number_(number) {}  // It takes the -1 of a failed call too.
  Descriptor(Descriptor&& other) noexcept : number_(other.release()) {}
  Descriptor& operator=(Descriptor&& other) noexcept {
    reset(other.release());
    return *this;
  }
  ~Descriptor() { reset(); }

  bool is_open() const { return number_ >= 0; }
  int get() const { return number_; }
  [[nodiscard]] int release() { return std::exchange(number_, -1); }  // The caller closes it.

  void reset(int number = -1) {
    const int error = errno;
    if (is_open()) ::close(number_);
    number_ = number;
    errno = error;
  }

 private:
  int number_ = -1;
};

}  // namespace cobnut
