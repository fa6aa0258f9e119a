// For a thread that polls a word which another core will change soon.
#pragma once

namespace cobnut {

inline void spin_pause() {
#if defined(__x86_64__)
  __builtin_ia32_pause();
#else
  asm volatile("yield");
#endif
}

}  // namespace cobnut
