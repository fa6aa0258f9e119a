// Formats one line of the server log. Any thread, and safe in a signal handler.
// Source of logfmt and JSON: what valkey-server 9.1 writes.
#pragma once

#include <cstdint>

#include "base/fixed_text.h"
#include "base/log.h"

namespace cobnut::log {

constexpr size_t kMessageBytesMax = 4096;
// JSON at most doubles the message. The other fields take less than 256 bytes.
using Line = FixedText<2 * kMessageBytesMax + 256>;

struct Entry {
  int64_t unix_ms;
  int64_t utc_offset_seconds;
  int pid;
  bool is_replica;
  Level level;
  Bytes scope;    // a short word
  Bytes message;  // control characters and invalid UTF-8 become '?'
};

Line format_line(const Entry& entry, Format format, TimeFormat time_format);  // with its newline

}  // namespace cobnut::log
