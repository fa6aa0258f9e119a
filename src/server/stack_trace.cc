#include "server/stack_trace.h"

#include <backtrace.h>
#include <dlfcn.h>
#include <link.h>

#include "base/fixed_text.h"
#include "base/log.h"

// The C++ runtime's demangler in the form that does not call malloc(). No header declares it.
extern "C" int demangle_in_pieces(const char* name, void (*take)(const char*, size_t, void*),
                                  void* data) __asm__("__gcclibcxx_demangle_callback");

namespace cobnut {
namespace {

constexpr int kFramesMax = 64;  // a stack overflow has many thousands
using FunctionName = FixedText<300>;

backtrace_state* g_backtrace = nullptr;

struct StackWalk {
  uintptr_t first_pc;
  int frames = 0;
  const link_map* object = nullptr;  // the program or library of the current frame
  bool is_logged = false;            // the current frame has got a line
};

void ignore_error(void*, const char*, int) {}  // the frame then has less detail

Bytes without_directory(Bytes path) { return path.substr(path.rfind('/') + 1); }

FunctionName demangled(const char* symbol) {
  const auto append = [](const char* piece, size_t size, void* to) {
    *static_cast<FunctionName*>(to) << Bytes(piece, size);
  };
  FunctionName name;
  if (Bytes(symbol).starts_with("_Z") && demangle_in_pieces(symbol, append, &name) == 0)
    return name;
  return FunctionName() << symbol;
}

const char* symbol_at(uintptr_t pc) {
  const auto keep = [](void* to, uintptr_t, const char* name, uintptr_t, uintptr_t) {
    *static_cast<const char**>(to) = name;
  };
  const char* symbol = nullptr;
  backtrace_syminfo(g_backtrace, pc, keep, ignore_error, static_cast<void*>(&symbol));
  return symbol != nullptr ? symbol : "??";
}

// A frame has one line for its own function, and one for each inlined call.
int log_function(void* data, uintptr_t pc, const char* file, int line, const char* function) {
  StackWalk& walk = *static_cast<StackWalk*>(data);
  FixedText<512> text;
  text << "#" << decimal(walk.frames) << " "
       << demangled(function != nullptr ? function : symbol_at(pc)).view();
  if (file != nullptr) text << " at " << without_directory(file) << ":" << decimal(line);
  // An address outside of all objects is not shown. It may be user data that overwrote the stack.
  if (walk.object != nullptr) {
    const Bytes library = without_directory(walk.object->l_name);
    text << " [" << (library.empty() ? "cobnut" : library) << "+0x"
         << Digits{.value = pc - walk.object->l_addr, .base = 16} << "]";
  }
  log::crash(text.view());
  walk.is_logged = true;
  return 0;
}

int log_frame(void* data, uintptr_t pc) {
  StackWalk& walk = *static_cast<StackWalk*>(data);
  if (walk.frames == 0 && pc != walk.first_pc) return 0;  // a frame of the signal handler
  if (pc == UINTPTR_MAX)
    return 1;  // the outermost return address is 0, and libbacktrace takes off 1
  if (walk.frames == kFramesMax) {
    log::crash("more frames are left out");
    return 1;
  }
  dl_find_object found;
  const bool is_known = _dl_find_object(reinterpret_cast<void*>(pc), &found) == 0;
  walk.object = is_known ? found.dlfo_link_map : nullptr;
  walk.is_logged = false;
  backtrace_pcinfo(g_backtrace, pc, log_function, ignore_error, &walk);
  if (!walk.is_logged) log_function(&walk, pc, nullptr, 0, nullptr);
  walk.frames++;
  return 0;
}

}  // namespace

void prepare_stack_traces() {
  // This path leads to the running program also after an upgrade has replaced its file.
  g_backtrace = backtrace_create_state("/proc/self/exe", 0, ignore_error, nullptr);
  // The unwinder initialises itself in its first call, under a lock.
  const auto stop = [](void*, uintptr_t) { return 1; };
  if (g_backtrace != nullptr) backtrace_simple(g_backtrace, 0, stop, ignore_error, nullptr);
}

void log_stack_trace(uintptr_t pc) {
  if (g_backtrace == nullptr) return;
  StackWalk walk{.first_pc = pc};
  backtrace_simple(g_backtrace, 0, log_frame, ignore_error, &walk);
  if (walk.frames == 0) log_frame(&walk, pc);
}

}  // namespace cobnut
