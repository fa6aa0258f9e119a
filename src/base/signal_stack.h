// A second stack for a thread's signal handlers, so that a stack overflow can be reported too.
// It takes address space, and no memory until a handler runs. Owner: the thread that creates it.
#pragma once

namespace cobnut {

class SignalStack {
 public:
  // Does nothing if there is no memory, or if a sanitizer has given the thread such a stack.
  SignalStack();
  ~SignalStack();
  SignalStack(const SignalStack&) = delete;
  SignalStack& operator=(const SignalStack&) = delete;

 private:
  void* mapping_ = nullptr;
};

}  // namespace cobnut
