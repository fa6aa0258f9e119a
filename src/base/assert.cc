#include "base/assert.h"

#include <cinttypes>
#include <cstdio>
#include <cstdlib>

#include "base/log.h"

namespace cobnut {
namespace {

// In the server, the handler of SIGABRT adds the stack trace (main/crash_report.h).
[[noreturn]] void log_and_abort(const char* file, int line, const char* expression,
                                const char* values) {
  char text[1024];
  snprintf(text, sizeof text, "ASSERT failed at %s:%d: %s%s. This is a bug in cobnut.", file, line,
           expression, values);
  log::crash(text);
  abort();
}

}  // namespace

void assertion_failed(const char* file, int line, const char* expression) {
  log_and_abort(file, line, expression, "");
}

void assertion_failed(const char* file, int line, const char* expression, int64_t left,
                      int64_t right) {
  char values[64];
  snprintf(values, sizeof values, " (%" PRId64 " against %" PRId64 ")", left, right);
  log_and_abort(file, line, expression, values);
}

}  // namespace cobnut
