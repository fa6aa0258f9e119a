#include "main/stack_trace.h"

#include <dlfcn.h>
#include <link.h>
#include <unwind.h>

#include <span>

#include "base/fixed_text.h"
#include "base/log.h"
#include "base/own_program.h"

#ifdef COBNUT_HAS_BACKTRACE
#include <backtrace.h>
#endif

// The C++ runtime's demangler in the form that does not call malloc(). No header declares it.
extern "C" int demangle_in_pieces(const char* name, void (*take)(const char*, size_t, void*),
                                  void* data) __asm__("__gcclibcxx_demangle_callback");

namespace cobnut {
namespace {

constexpr int kFramesMax = 64;  // a stack overflow has many thousands
using FunctionName = FixedText<300>;

struct StackWalk {
  uintptr_t first_pc;
  int frames = 0;
};

struct StackFrame {
  int number;
  uintptr_t pc;
  const char* object = nullptr;  // the path of its library; glibc leaves the program's empty
  uintptr_t offset = 0;          // offset of `pc` in the object
  bool is_logged = false;
};

Bytes without_directory(Bytes path) { return path.substr(path.rfind('/') + 1); }

FunctionName demangled(const char* symbol) {
#ifdef COBNUT_HAS_DEMANGLER
  const auto append = [](const char* piece, size_t size, void* to) {
    *static_cast<FunctionName*>(to) << Bytes(piece, size);
  };
  FunctionName name;
  if (Bytes(symbol).starts_with("_Z") && demangle_in_pieces(symbol, append, &name) == 0)
    return name;
#endif
  return FunctionName() << symbol;
}

void log_function(StackFrame& frame, const char* symbol, const char* file = nullptr, int line = 0) {
  FixedText<512> text;
  text << "#" << decimal(frame.number) << " "
       << demangled(symbol != nullptr ? symbol : "??").view();
  if (file != nullptr) text << " at " << without_directory(file) << ":" << decimal(line);
  // An address outside of all objects is not shown. It may be user data that overwrote the stack.
  if (frame.object != nullptr) {
    const Bytes library = without_directory(frame.object);
    text << " [" << (library.empty() ? "cobnut" : library) << "+0x"
         << Digits{.value = frame.offset, .base = 16} << "]";
  }
  log::crash(text.view());
  frame.is_logged = true;
}

#ifdef COBNUT_HAS_BACKTRACE

backtrace_state* g_backtrace = nullptr;

void ignore_error(void*, const char*, int) {}  // the frame then has less detail

void prepare_symbols() {
  g_backtrace = backtrace_create_state(own_symbols_path(), 0, ignore_error, nullptr);
}

const char* symbol_at(uintptr_t pc) {
  const auto keep = [](void* to, uintptr_t, const char* name, uintptr_t, uintptr_t) {
    *static_cast<const char**>(to) = name;
  };
  const char* symbol = nullptr;
  backtrace_syminfo(g_backtrace, pc, keep, ignore_error, static_cast<void*>(&symbol));
  return symbol;
}

// A frame has one line for its own function, and one for each inlined call.
void log_functions(StackFrame& frame) {
  if (g_backtrace == nullptr) return log_function(frame, nullptr);
  const auto log_call = [](void* of, uintptr_t pc, const char* file, int line, const char* name) {
    log_function(*static_cast<StackFrame*>(of), name != nullptr ? name : symbol_at(pc), file, line);
    return 0;
  };
  backtrace_pcinfo(g_backtrace, frame.pc, log_call, ignore_error, &frame);
  if (!frame.is_logged) log_function(frame, symbol_at(frame.pc));
}

#else

void prepare_symbols() {}

// The loader knows only the names that libraries export.
void log_functions(StackFrame& frame) {
  Dl_info found{};
  dladdr(reinterpret_cast<void*>(frame.pc), &found);
  log_function(frame, found.dli_sname);
}

#endif

int find_frame_in_object(dl_phdr_info* object, size_t, void* data) {
  StackFrame& frame = *static_cast<StackFrame*>(data);
  const uintptr_t offset = frame.pc - object->dlpi_addr;
  for (const auto& segment : std::span(object->dlpi_phdr, object->dlpi_phnum)) {
    if (segment.p_type != PT_LOAD || offset - segment.p_vaddr >= segment.p_memsz) continue;
    frame.object = object->dlpi_name;
    frame.offset = offset;
    return 1;
  }
  return 0;
}

void log_frame(StackFrame frame) {
  dl_iterate_phdr(find_frame_in_object, &frame);
  log_functions(frame);
}

_Unwind_Reason_Code visit_frame(_Unwind_Context* context, void* data) {
  StackWalk& walk = *static_cast<StackWalk*>(data);
  int is_interrupted = 0;
  uintptr_t pc = _Unwind_GetIPInfo(context, &is_interrupted);
  if (is_interrupted == 0) {
    if (pc == 0) return _URC_END_OF_STACK;
    pc--;  // a return address lies after its call
  }
  if (walk.frames == 0 && pc != walk.first_pc) return _URC_NO_REASON;  // the signal handler's
  if (walk.frames == kFramesMax) {
    log::crash("more frames are left out");
    return _URC_END_OF_STACK;
  }
  log_frame({.number = walk.frames++, .pc = pc});
  return _URC_NO_REASON;
}

}  // namespace

void prepare_stack_traces() {
  prepare_symbols();
  // The unwinder initialises itself in its first call, under a lock.
  _Unwind_Backtrace([](_Unwind_Context*, void*) { return _URC_END_OF_STACK; }, nullptr);
}

void log_stack_trace(uintptr_t pc) {
#ifndef COBNUT_HAS_BACKTRACE
  log::crash("this build has no libbacktrace; `addr2line -Cfie PROGRAM 0xOFFSET` names a frame");
#endif
  StackWalk walk{.first_pc = pc};
  _Unwind_Backtrace(visit_frame, &walk);
  if (walk.frames == 0) log_frame({.number = 0, .pc = pc});
}

}  // namespace cobnut
