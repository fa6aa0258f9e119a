// The arguments that SCAN, HSCAN, SSCAN and ZSCAN share. Any thread, no state.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "base/text.h"
#include "command_api/command.h"

namespace cobnut {

// "*" is a special case: it also matches the empty name.
struct ScanPattern {
  Bytes text = "*";
  bool takes_all() const { return text.size() == 1 && text[0] == '*'; }
  bool takes(Bytes name) const { return takes_all() || glob_match(text, name); }
};

struct ScanArguments {
  ScanPattern pattern;
  size_t count = 10;
  std::optional<Bytes> type;  // SCAN's TYPE
  bool no_values = false;     // HSCAN's NOVALUES, ZSCAN's NOSCORES

  bool filters() const { return type || !pattern.takes_all(); }
  bool takes(Bytes key, Type its_type) const {
    return pattern.takes(key) && (!type || equal_ignore_case(*type, type_name(its_type)));
  }
};

// Accepts what Redis 7.2 accepts: a number below 2^64, also with leading blanks, a sign or zeros. A
// negative number in its canonical form is refused.
std::optional<uint64_t> parse_scan_cursor(Bytes text);
// Returns the value of COUNT, or 10 if there is none. The arguments may be malformed.
uint64_t scan_count(std::span<const Bytes> argv);
// The option that a command accepts besides MATCH and COUNT.
enum class ScanExtra : uint8_t { kNone, kType, kNoValues, kNoScores };
// On a mistake it replies an error and returns false.
bool parse_scan_arguments(Context& cx, std::span<const Bytes> argv, ScanExtra extra,
                          ScanArguments* arguments);
void reply_scan_cursor(Context& cx, uint64_t cursor);  // the reply's head; an array follows

}  // namespace cobnut
