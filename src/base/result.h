// Result<T>: a value, or a sentence that says why there is none. It is for failures of files,
// sockets, memory or configuration. Mistakes of clients get an error reply (errors.h), and bugs end
// the process (assert.h).
#pragma once

#include <new>
#include <string>
#include <utility>

#include "base/assert.h"

namespace cobnut {

struct Error {
  std::string message;  // what was attempted, on what, with what result
};

// It has a plain union, because each std::variant instantiates dozens of functions.
template <typename T>
class [[nodiscard]] Result {
 public:
  Result(T value) : value_(std::move(value)), ok_(true) {}
  Result(Error error) : error_(std::move(error)), ok_(false) {}
  Result(const Result& other) { construct(other); }
  Result(Result&& other) noexcept { construct(std::move(other)); }
  Result& operator=(Result other) noexcept {
    destroy();
    construct(std::move(other));
    return *this;
  }
  ~Result() { destroy(); }

  bool ok() const { return ok_; }
  explicit operator bool() const { return ok_; }
  T& value() {
    ASSERT(ok_);
    return value_;
  }
  T& operator*() { return value(); }
  T* operator->() { return &value(); }
  const std::string& error() const {
    ASSERT(!ok_);
    return error_.message;
  }

 private:
  template <typename Other>
  void construct(Other&& other) {
    ok_ = other.ok_;
    if (ok_) {
      new (&value_) T(std::forward<Other>(other).value_);
    } else {
      new (&error_) Error(std::forward<Other>(other).error_);
    }
  }
  void destroy() { ok_ ? value_.~T() : error_.~Error(); }

  union {
    T value_;
    Error error_;
  };
  bool ok_;
};

struct Ok {};
using Status = Result<Ok>;

}  // namespace cobnut

// Passes an error on to the caller, whose function returns a Result of any type. It evaluates its
// argument once, and leaves a value where it is: `auto file = open(); RETURN_IF_ERROR(file);`.
#define RETURN_IF_ERROR(...)                                                \
  do {                                                                      \
    const auto& passed_result = (__VA_ARGS__);                              \
    if (!passed_result.ok()) return ::cobnut::Error{passed_result.error()}; \
  } while (0)
