#include "types/json/text_check.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <optional>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "base/utf8.h"

namespace cobnut::json {
namespace {

bool take_prefix(Bytes& rest, Bytes word) {
  if (!rest.starts_with(word)) return false;
  rest.remove_prefix(word.size());
  return true;
}

bool take_digits(Bytes& rest) {
  const size_t count = std::min(rest.find_first_not_of("0123456789"), rest.size());
  rest.remove_prefix(count);
  return count > 0;
}

std::optional<uint32_t> take_code_unit(Bytes& rest) {
  constexpr size_t kDigits = 4;
  if (!take_prefix(rest, "u") || rest.size() < kDigits) return std::nullopt;
  uint32_t unit = 0;
  const char* const end = rest.data() + kDigits;
  if (std::from_chars(rest.data(), end, unit, 16).ptr != end) return std::nullopt;
  rest.remove_prefix(kDigits);
  return unit;
}

// Each function returns the mistake at which it has stopped, or nothing. The words are Redis's.
class TextChecker {
 public:
  explicit TextChecker(Bytes text) : rest(text), copied_(text.data()) {}

  Bytes document(uint32_t depth_max) {
    if (const Bytes mistake = value(depth_max); !mistake.empty()) return mistake;
    skip_blanks();
    if (!rest.empty()) return "trailing characters";
    copy_up_to_here();
    return {};
  }

  Bytes rest;
  std::string mended;

 private:
  void skip_blanks() {
    rest.remove_prefix(std::min(rest.find_first_not_of(" \t\n\r"), rest.size()));
  }
  bool take(Bytes word) {
    skip_blanks();
    return take_prefix(rest, word);
  }
  void copy_up_to_here() {
    mended += Bytes(copied_, rest.data());
    copied_ = rest.data();
  }

  Bytes value(uint32_t depth_left) {
    if (take("null") || take("true") || take("false")) return {};
    if (take("\"")) return string();
    if (rest.empty()) return "EOF while parsing a value";
    if (rest[0] != '[' && rest[0] != '{') return number();
    return depth_left == 0 ? "recursion limit exceeded" : container(depth_left - 1);
  }

  Bytes container(uint32_t depth_left) {
    const bool is_object = rest[0] == '{';
    const Bytes end = is_object ? "}" : "]";
    rest.remove_prefix(1);
    if (take(end)) return {};
    do {
      if (const Bytes mistake = is_object ? name() : Bytes(); !mistake.empty()) return mistake;
      if (const Bytes mistake = value(depth_left); !mistake.empty()) return mistake;
    } while (take(","));
    if (take(end)) return {};
    return is_object ? "expected `,` or `}`" : "expected `,` or `]`";
  }

  Bytes name() {
    if (!take("\"")) return "key must be a string";
    const Bytes mistake = string();
    return !mistake.empty() || take(":") ? mistake : "expected `:`";
  }

  Bytes string() {
    for (std::string meant; !take_prefix(rest, "\""); meant.clear()) {
      if (rest.empty()) return "EOF while parsing a string";
      if (static_cast<uint8_t>(rest[0]) < ' ')
        return "control character found while parsing a string";
      const bool is_escape = rest[0] == '\\';
      rest.remove_prefix(1);
      if (is_escape && !take_escape(rest, '"', meant)) return "invalid escape";
    }
    return {};
  }

  Bytes number() {
    constexpr size_t kSafeDigits = 18;
    const char* const begin = rest.data();
    const std::string text(take_number(rest));
    if (text.empty()) return rest.data() == begin ? "expected value" : "invalid number";
    if (std::isinf(strtod(text.c_str(), nullptr))) return "number out of range";
    const bool is_long_integer =
        text.size() > kSafeDigits && text.find_first_of(".eE") == Bytes::npos;
    if (is_long_integer && !parse_int(text) && !parse_uint(text)) {
      copy_up_to_here();
      mended += "e0";
    }
    return {};
  }

  const char* copied_;
};

Error mistake_at(Bytes mistake, Bytes before) {
  return {formatted("{} at line {} column {}", mistake, std::ranges::count(before, '\n') + 1,
                    before.size() - before.rfind('\n'))};
}

}  // namespace

Bytes take_number(Bytes& rest) {
  const char* const begin = rest.data();
  take_prefix(rest, "-");
  if (!take_prefix(rest, "0") && !take_digits(rest)) return {};
  if (take_prefix(rest, ".") && !take_digits(rest)) return {};
  if (take_prefix(rest, "e") || take_prefix(rest, "E")) {
    if (!take_prefix(rest, "+")) take_prefix(rest, "-");
    if (!take_digits(rest)) return {};
  }
  return {begin, rest.data()};
}

bool take_escape(Bytes& rest, char quote, std::string& to) {
  constexpr uint32_t kHigh = 0xd800, kLow = 0xdc00, kSurrogates = 0x400;
  if (rest.empty()) return false;
  if (const size_t at = Bytes("bfnrt/\\").find(rest[0]); at != Bytes::npos || rest[0] == quote) {
    to += at == Bytes::npos ? quote : "\b\f\n\r\t/\\"[at];
    rest.remove_prefix(1);
    return true;
  }
  uint32_t code = take_code_unit(rest).value_or(kLow);
  if (code - kLow < kSurrogates) return false;
  if (code - kHigh < kSurrogates) {
    const uint32_t low = take_prefix(rest, "\\") ? take_code_unit(rest).value_or(0) : 0;
    if (low - kLow >= kSurrogates) return false;
    code = 0x10000 + (code - kHigh) * kSurrogates + (low - kLow);
  }
  char encoded[4];
  to.append(encoded, put_utf8(encoded, code));
  return true;
}

Result<std::string> check_text(Bytes text, uint32_t depth_max) {
  if (const size_t valid = utf8_size(text); valid < text.size())
    return mistake_at("Couldn't parse as UTF-8 string", text.substr(0, valid));
  TextChecker checker(text);
  const Bytes mistake = checker.document(depth_max);
  if (mistake.empty()) return std::move(checker.mended);
  return mistake_at(mistake, text.substr(0, text.size() - checker.rest.size()));
}

}  // namespace cobnut::json
