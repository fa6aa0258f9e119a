// A function with a stack of its own, which may yield in the middle and be resumed later. Scripts
// run on fibers, so that a slow one lets its loop serve others. Owner: one thread, which also
// resumes it.
#pragma once

#include <cstddef>
#include <functional>

namespace cobnut {

class Fiber {
 public:
  // Bytes, of which only those that are used take memory.
  static constexpr size_t kStackBytes = size_t{8} << 20;

  // A crash report names the `work`.
  explicit Fiber(std::function<void()> body, const char* work = "a script");
  ~Fiber();  // REQUIRES: the body has ended
  Fiber(const Fiber&) = delete;
  Fiber& operator=(const Fiber&) = delete;

  // Ensures that the next fiber of this thread gets a stack. False: there is no memory.
  static bool reserve_stack();
  // Runs the body until it yields or ends. True: it has ended.
  bool resume();
  bool has_begun() const { return stack_ != nullptr || ended_; }

  // -- for the body, and what it calls
  static bool is_current() { return current_ != nullptr; }
  static void yield();                                   // REQUIRES: is_current()
  static const char* work() { return current_->work_; }  // REQUIRES: the same

 private:
  struct Switch;
  struct Stack;
  static void begin(Switch from);

  std::function<void()> body_;
  const char* work_;
  Stack* stack_ = nullptr;  // nullptr unless the body runs or is suspended
  void* place_ = nullptr;   // where the body is suspended
  void* caller_ = nullptr;  // where resume() was called
  bool ended_ = false;
  [[maybe_unused]] void* sanitizer_ = nullptr;         // ThreadSanitizer's handle for this fiber
  [[maybe_unused]] void* caller_sanitizer_ = nullptr;  // and for the fiber that resumed it

  static constinit thread_local Fiber* current_;
};

}  // namespace cobnut
