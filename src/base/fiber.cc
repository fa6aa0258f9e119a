#include "base/fiber.h"

#include <sys/mman.h>

#include <boost/context/detail/fcontext.hpp>
#include <utility>
#include <vector>

#include "base/assert.h"

#if defined(__SANITIZE_ADDRESS__)
#include <sanitizer/common_interface_defs.h>
#endif
#if defined(__SANITIZE_THREAD__)
#include <sanitizer/tsan_interface.h>
#endif

namespace cobnut {

namespace context = boost::context::detail;

constinit thread_local Fiber* Fiber::current_ = nullptr;

// Memory for a stack, with a page below it that nobody may touch. Each thread keeps some.
struct Fiber::Stack {
  char* low;

  static bool reserve() {
    if (!kept_.list.empty()) return true;
    void* const low = mmap(nullptr, kStackBytes, PROT_READ | PROT_WRITE,
                           MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_STACK, -1, 0);
    if (low == MAP_FAILED) return false;
    auto* const stack = new Stack{static_cast<char*>(low)};
    mprotect(low, kGuardBytes, PROT_NONE) == 0 ? give_back(stack) : free(stack);
    return !kept_.list.empty();
  }

  static Stack* take() {
    ASSERT(reserve());
    Stack* const stack = kept_.list.back();
    kept_.list.pop_back();
    return stack;
  }
  static void give_back(Stack* stack) {
    if (kept_.list.size() < kKeptMax) return kept_.list.push_back(stack);
    free(stack);
  }

 private:
  static constexpr size_t kGuardBytes = 4096;  // mprotect() rounds it up to a larger page
  static constexpr size_t kKeptMax = 4;

  static void free(Stack* stack) {
    munmap(stack->low, kStackBytes);
    delete stack;
  }
  struct Kept {
    std::vector<Stack*> list;
    ~Kept() {
      for (Stack* stack : list) free(stack);
    }
  };
  static thread_local Kept kept_;
};
thread_local Fiber::Stack::Kept Fiber::Stack::kept_;

struct Fiber::Switch : context::transfer_t {};

// The sanitizers are told of each switch, because they follow stacks themselves.
namespace {

struct Switching {
#if defined(__SANITIZE_ADDRESS__)
  void* fake = nullptr;
  Switching(const void* low, size_t bytes) { __sanitizer_start_switch_fiber(&fake, low, bytes); }
  void done() { __sanitizer_finish_switch_fiber(fake, nullptr, nullptr); }
#else
  Switching(const void*, size_t) {}
  void done() {}
#endif
};

#if defined(__SANITIZE_ADDRESS__)
thread_local const void* caller_low = nullptr;
thread_local size_t caller_bytes = 0;
#endif

}  // namespace

Fiber::Fiber(std::function<void()> body, const char* work) : body_(std::move(body)), work_(work) {
#if defined(__SANITIZE_THREAD__)
  sanitizer_ = __tsan_create_fiber(0);
#endif
}

Fiber::~Fiber() {
  ASSERT(ended_);
#if defined(__SANITIZE_THREAD__)
  __tsan_destroy_fiber(sanitizer_);
#endif
}

void Fiber::begin(Switch from) {
  auto* const self = static_cast<Fiber*>(from.data);
#if defined(__SANITIZE_ADDRESS__)
  __sanitizer_finish_switch_fiber(nullptr, &caller_low, &caller_bytes);
#endif
  self->caller_ = from.fctx;
  self->body_();
  self->ended_ = true;
#if defined(__SANITIZE_ADDRESS__)
  __sanitizer_start_switch_fiber(nullptr, caller_low, caller_bytes);
#endif
#if defined(__SANITIZE_THREAD__)
  __tsan_switch_to_fiber(self->caller_sanitizer_, 0);
#endif
  context::jump_fcontext(self->caller_, nullptr);
}

bool Fiber::reserve_stack() { return Stack::reserve(); }

bool Fiber::resume() {
  ASSERT(current_ == nullptr && !ended_);
  // Only from here to the end: many fibers may wait for their turn, while one or two run.
  if (stack_ == nullptr) {
    stack_ = Stack::take();
    place_ = context::make_fcontext(stack_->low + kStackBytes, kStackBytes,
                                    [](context::transfer_t t) { begin({t}); });
  }
  current_ = this;
  Switching switching(stack_->low, kStackBytes);
#if defined(__SANITIZE_THREAD__)
  caller_sanitizer_ = __tsan_get_current_fiber();
  __tsan_switch_to_fiber(sanitizer_, 0);
#endif
  place_ = context::jump_fcontext(place_, this).fctx;
  switching.done();
  current_ = nullptr;
  if (ended_) Stack::give_back(std::exchange(stack_, nullptr));
  return ended_;
}

void Fiber::yield() {
  Fiber* const self = current_;
#if defined(__SANITIZE_ADDRESS__)
  Switching switching(caller_low, caller_bytes);
#else
  Switching switching(nullptr, 0);
#endif
#if defined(__SANITIZE_THREAD__)
  __tsan_switch_to_fiber(self->caller_sanitizer_, 0);
#endif
  self->caller_ = context::jump_fcontext(self->caller_, nullptr).fctx;
  switching.done();
}

}  // namespace cobnut
