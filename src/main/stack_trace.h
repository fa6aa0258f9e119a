// The stack trace of a crash report. libbacktrace takes function names from the symbol table, and
// lines and inlined calls from debug information, if the program has any. It reads them only at a
// crash, and gets its memory from mmap(). A build without libbacktrace logs offsets.
#pragma once

#include <cstdint>

namespace cobnut {

void prepare_stack_traces();  // once, outside of a signal handler

// Logs the calling thread's frames, from the one that a signal has interrupted at `pc`. It is for
// one signal handler at a time. On a corrupt stack it may fault itself.
void log_stack_trace(uintptr_t pc);

}  // namespace cobnut
