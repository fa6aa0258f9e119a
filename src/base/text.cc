// Globs without recursion: only the last star ever needs another try, so the cost is O(pattern *
// text) at worst, where a recursive matcher is exponential in the number of stars.
#include "base/text.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdio>
#include <utility>

namespace cobnut {
namespace {

char lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c | 0x20) : c; }

// Where pattern goes on after the class that starts at `at` (after its '['), and whether it took
// the character. Redis's oddities kept: bytes compare signed, a class without ']' ends with the
// pattern, '\' ignores ignore_case.
struct Step {
  bool matched;
  size_t next;
};

Step match_class(Bytes pattern, size_t at, char c, bool ignore_case) {
  const bool negated = at < pattern.size() && pattern[at] == '^';
  if (negated) ++at;
  bool matched = false;
  for (;; ++at) {
    if (at >= pattern.size()) return {matched != negated, pattern.size()};
    const size_t left = pattern.size() - at;
    if (left >= 2 && pattern[at] == '\\') {
      ++at;
      matched = matched || pattern[at] == c;
    } else if (pattern[at] == ']') {
      return {matched != negated, at + 1};
    } else if (left >= 3 && pattern[at + 1] == '-') {
      signed char first = static_cast<signed char>(pattern[at]);
      signed char last = static_cast<signed char>(pattern[at + 2]);
      signed char byte = static_cast<signed char>(c);
      if (first > last) std::swap(first, last);
      if (ignore_case) {
        first = static_cast<signed char>(lower(static_cast<char>(first)));
        last = static_cast<signed char>(lower(static_cast<char>(last)));
        byte = static_cast<signed char>(lower(c));
      }
      matched = matched || (byte >= first && byte <= last);
      at += 2;
    } else {
      matched = matched || (ignore_case ? lower(pattern[at]) == lower(c) : pattern[at] == c);
    }
  }
}

Step match_one(Bytes pattern, size_t at, char c, bool ignore_case) {
  switch (pattern[at]) {
    case '?':
      return {true, at + 1};
    case '[':
      return match_class(pattern, at + 1, c, ignore_case);
    case '\\':
      if (at + 1 < pattern.size()) ++at;
      [[fallthrough]];
    default:
      return {ignore_case ? lower(pattern[at]) == lower(c) : pattern[at] == c, at + 1};
  }
}

// What a terminal obeys or does not show: C1 controls, odd spaces, marks of width zero and of the
// writing's direction.
struct CodeRange {
  uint32_t first, last;
};
constexpr std::array<CodeRange, 9> kUnseen = {{{0x80, 0xa0},
                                               {0xad, 0xad},
                                               {0x61c, 0x61c},
                                               {0x2000, 0x200f},
                                               {0x2028, 0x202f},
                                               {0x205f, 0x206f},
                                               {0x3000, 0x3000},
                                               {0xfe00, 0xfe0f},
                                               {0xfeff, 0xfeff}}};

bool is_unseen(uint32_t code) {
  return std::ranges::any_of(
      kUnseen, [code](const CodeRange& r) { return code >= r.first && code <= r.last; });
}

size_t skip_stars(Bytes pattern, size_t at) {
  while (at < pattern.size() && pattern[at] == '*') ++at;
  return at;
}

constexpr auto kGlobSpecials = [] {
  std::array<bool, 256> specials{};
  for (const char c : Bytes("*?[\\")) specials[static_cast<uint8_t>(c)] = true;
  return specials;
}();
bool is_glob_literal(char c) { return !kGlobSpecials[static_cast<uint8_t>(c)]; }

// Not inlined, so that glob_match() saves no registers for a text that differs early.
[[gnu::noinline]] bool match_wildcards(Bytes pattern, Bytes text, bool ignore_case) {
  size_t at = 0, position = 0;
  size_t retry_at = Bytes::npos;  // in the pattern, after the last star
  size_t retry_position = 0;      // in the text, where that star's match ends
  while (position < text.size()) {
    if (at < pattern.size() && pattern[at] == '*') {
      retry_at = skip_stars(pattern, at);
      if (retry_at == pattern.size()) return true;
      retry_position = position;
    } else {
      const Step step =
          at < pattern.size() ? match_one(pattern, at, text[position], ignore_case) : Step{};
      if (step.matched) {
        at = step.next;
        position++;
        continue;
      }
      if (retry_at == Bytes::npos) return false;
      retry_position++;
    }
    if (!ignore_case && is_glob_literal(pattern[retry_at])) {
      while (retry_position < text.size() && text[retry_position] != pattern[retry_at])
        retry_position++;
    }
    at = retry_at;
    position = retry_position;
  }
  return skip_stars(pattern, at) == pattern.size();
}

}  // namespace

// As on Redis, an empty text matches only the empty pattern, not even "*": KEYS and SCAN look for a
// lone "*" before.
bool glob_match(Bytes pattern, Bytes text, bool ignore_case) {
  if (text.empty()) return pattern.empty();
  const size_t shorter = std::min(pattern.size(), text.size());
  size_t at = 0;
  for (; at < shorter && is_glob_literal(pattern[at]); at++) {
    if (pattern[at] != text[at] && (!ignore_case || lower(pattern[at]) != lower(text[at])))
      return false;
  }
  pattern.remove_prefix(at);
  text.remove_prefix(at);
  return match_wildcards(pattern, text, ignore_case);
}

GlobPrefix glob_prefix(Bytes pattern) {
  std::string literal;
  while (!pattern.empty() && pattern[0] != '*' && pattern[0] != '?' && pattern[0] != '[') {
    if (pattern[0] == '\\' && pattern.size() > 1) pattern.remove_prefix(1);
    literal += pattern[0];
    pattern.remove_prefix(1);
  }
  return {literal, pattern};
}

bool equal_ignore_case(Bytes a, Bytes b) {
  if (a.size() != b.size()) return false;
  for (size_t i = 0; i < a.size(); ++i) {
    if (lower(a[i]) != lower(b[i])) return false;
  }
  return true;
}

std::string to_lower(Bytes text) {
  std::string out(text);
  for (char& c : out) c = lower(c);
  return out;
}

std::string hex_digits(std::span<const uint8_t> bytes) {
  constexpr char kDigits[] = "0123456789abcdef";
  std::string digits(2 * bytes.size(), '0');
  char* to = digits.data();
  for (const uint8_t byte : bytes) {
    *to++ = kDigits[byte >> 4];
    *to++ = kDigits[byte & 15];
  }
  return digits;
}

std::string percent_decoded(Bytes text) {
  std::string decoded;
  while (!text.empty()) {
    uint8_t byte = 0;
    const bool is_escape =
        text[0] == '%' && text.size() >= 3 &&
        std::from_chars(&text[1], text.data() + 3, byte, 16).ptr == text.data() + 3;
    decoded += is_escape ? static_cast<char>(byte) : text[0];
    text.remove_prefix(is_escape ? 3 : 1);
  }
  return decoded;
}

std::string to_upper(Bytes text) {
  std::string out(text);
  for (char& c : out) {
    if (c >= 'a' && c <= 'z') c = static_cast<char>(c & ~0x20);
  }
  return out;
}

void append_quoted(std::string& to, Bytes text) {
  constexpr char kHex[] = "0123456789abcdef";
  constexpr Bytes kEscaped = "\n\r\t\a\b\"\\", kLetters = "nrtab\"\\";
  to += '"';
  for (const char c : text) {
    const size_t escape = kEscaped.find(c);
    if (escape != Bytes::npos) {
      to += '\\';
      to += kLetters[escape];
    } else if (c >= ' ' && c <= '~') {
      to += c;
    } else {
      const auto byte = static_cast<unsigned char>(c);
      to += "\\x";
      to += kHex[byte >> 4];
      to += kHex[byte & 15];
    }
  }
  to += '"';
}

Character utf8_character(Bytes text) {
  const auto byte = [&](size_t i) { return static_cast<uint8_t>(text[i]); };
  const uint32_t lead = byte(0);
  if (lead < 0x80) return {lead, 1};
  const uint32_t size = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : 2;
  if (lead < 0xc2 || lead > 0xf4 || text.size() < size) return {lead, 0};
  uint32_t code = lead & (0x7fu >> size);
  for (uint32_t i = 1; i < size; i++) {
    if ((byte(i) & 0xc0) != 0x80) return {lead, 0};
    code = code << 6 | (byte(i) & 0x3f);
  }
  constexpr uint32_t kLeast[] = {0, 0, 0x80, 0x800, 0x10000};
  const bool surrogate = code >= 0xd800 && code <= 0xdfff;
  if (code < kLeast[size] || code > 0x10ffff || surrogate) return {lead, 0};
  return {code, size};
}

size_t utf8_size(Bytes text) {
  size_t at = 0;
  while (at < text.size()) {
    const uint32_t size = utf8_character(text.substr(at)).size;
    if (size == 0) break;
    at += size;
  }
  return at;
}

std::string printable(Bytes text, size_t size_max) {
  std::string out;
  while (!text.empty()) {
    if (out.size() >= size_max) return out + "...";
    const Character next = utf8_character(text);
    char escape[16];
    if (next.code == '\n' || next.code == '\r' || next.code == '\t')
      out += next.code == '\n' ? "\\n" : next.code == '\r' ? "\\r" : "\\t";
    else if (next.size == 0 || next.code < ' ' || next.code == 0x7f)
      out.append(escape,
                 static_cast<size_t>(snprintf(escape, sizeof escape, "\\x%02x", next.code)));
    else if (is_unseen(next.code))
      out.append(escape,
                 static_cast<size_t>(snprintf(escape, sizeof escape, "\\u%04x", next.code)));
    else
      out += text.substr(0, next.size);
    text.remove_prefix(std::max<size_t>(next.size, 1));
  }
  return out;
}

}  // namespace cobnut
