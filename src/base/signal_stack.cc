#include "base/signal_stack.h"

#include <sys/mman.h>

#include <csignal>
#include <cstddef>

namespace cobnut {
namespace {

constexpr size_t kSignalStackBytes = 256 << 10;  // the demangler keeps its tables on the stack
constexpr size_t kSignalGuardBytes = 64 << 10;   // the largest page size
constexpr size_t kSignalMappingBytes = kSignalGuardBytes + kSignalStackBytes;

}  // namespace

SignalStack::SignalStack() {
  stack_t stack{};
  if (sigaltstack(nullptr, &stack) != 0 || (stack.ss_flags & SS_DISABLE) == 0) return;
  void* const mapping = mmap(nullptr, kSignalMappingBytes, PROT_READ | PROT_WRITE,
                             MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_STACK, -1, 0);
  if (mapping == MAP_FAILED) return;
  mapping_ = mapping;
  mprotect(mapping, kSignalGuardBytes, PROT_NONE);
  stack = {.ss_sp = static_cast<char*>(mapping) + kSignalGuardBytes, .ss_size = kSignalStackBytes};
  sigaltstack(&stack, nullptr);
}

SignalStack::~SignalStack() {
  if (mapping_ == nullptr) return;
  const stack_t none{.ss_flags = SS_DISABLE};
  sigaltstack(&none, nullptr);
  munmap(mapping_, kSignalMappingBytes);
}

}  // namespace cobnut
