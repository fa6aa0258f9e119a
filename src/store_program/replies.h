// The texts of cobnut-store's replies, and the limits that reads and writes share. Pure.
#pragma once

#include <span>
#include <string>

#include "base/numbers.h"
#include "store_program/driver.h"
#include "store_program/one_line.h"

namespace cobnut::store_program {

constexpr size_t kRequestBytesMax = 1 << 30;   // also of a transaction
constexpr size_t kArgumentOverheadBytes = 64;  // counts against such limits

inline std::string numbered(char type, int64_t number) { return type + to_text(number) + "\r\n"; }

inline std::string error_code(const Failure& failure) {
  switch (failure.cause) {
    case Failure::kUnavailable:
    case Failure::kMisconfigured:
      break;
    case Failure::kFenced:
      return "FENCED";
    case Failure::kRefused:
      return "ERR";
    case Failure::kFailed:
      return "FAILED";
    case Failure::kTryAgain:
      return "LATER";
    case Failure::kUnmarked:
      return "UNMARKED";
    case Failure::kSlowDown:
      return "SLOWDOWN " + to_text(failure.wait_ms);
  }
  return "TRYAGAIN";
}

inline std::string error_reply(const Failure& failure) {
  return "-" + error_code(failure) + " " + one_line(failure.text) + "\r\n";
}

inline size_t bytes_of(std::span<const Bytes> argv) {
  size_t bytes = 0;
  for (const Bytes arg : argv) bytes += arg.size() + kArgumentOverheadBytes;
  return bytes;
}

inline Failure wrong_arguments(Bytes name) {
  return refused("wrong arguments for " + in_quotes(name));
}

inline Failure wrong_type(const Settings& settings) {
  return refused(settings.has_hashes() ? "this store holds hashes" : "this store holds strings");
}

inline void keep_worse(MaybeFailure& worst, const MaybeFailure& failure) {
  if (failure && (!worst || (failure->ends_session() && !worst->ends_session()))) worst = failure;
}

}  // namespace cobnut::store_program
