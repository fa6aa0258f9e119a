#include "types/string/letter_case.h"

#include <utf8proc.h>

#include <algorithm>
#include <cstdint>
#include <span>

#include "base/assert.h"
#include "base/text.h"

namespace cobnut {
namespace {

bool is_ascii_byte(char byte) { return static_cast<uint8_t>(byte) < 0x80; }

void append_code_point(std::string& out, utf8proc_int32_t code) {
  utf8proc_uint8_t bytes[4];
  const auto size = utf8proc_encode_char(code, bytes);
  out.append(reinterpret_cast<const char*>(bytes), size);
}

void append_folded(std::string& out, char32_t code) {
  constexpr char32_t kDotlessI = 0x131, kDotAbove = 0x307;
  if (code == kDotAbove && out.ends_with('i')) return;  // Other programs lower İ to these two.
  utf8proc_int32_t codes[4];                            // A folding has at most three.
  const auto count = utf8proc_decompose_char(code == kDotlessI ? U'i' : code, codes,
                                             std::ssize(codes), UTF8PROC_CASEFOLD, nullptr);
  ASSERT(count > 0 && count <= std::ssize(codes));
  for (const utf8proc_int32_t each : std::span(codes, count)) append_code_point(out, each);
}

}  // namespace

void append_lowered(std::string& out, Bytes text) {
  while (!text.empty()) {
    const char first = text[0];
    const Character character = is_ascii_byte(first) ? Character{} : utf8_character(text);
    if (character.size == 0) {
      out += first >= 'A' && first <= 'Z' ? static_cast<char>(first - 'A' + 'a') : first;
      text.remove_prefix(1);
      continue;
    }
    append_code_point(out, utf8proc_tolower(character.code));
    text.remove_prefix(character.size);
  }
}

std::string lowered(Bytes text) {
  std::string out;
  out.reserve(text.size());
  append_lowered(out, text);
  return out;
}

std::string case_folded(Bytes lowered_text) {
  if (std::ranges::all_of(lowered_text, is_ascii_byte)) return std::string(lowered_text);
  std::string out;
  out.reserve(lowered_text.size());
  while (!lowered_text.empty()) {
    const char first = lowered_text[0];
    const Character character = is_ascii_byte(first) ? Character{} : utf8_character(lowered_text);
    character.size == 0 ? out.push_back(first) : append_folded(out, character.code);
    lowered_text.remove_prefix(std::max<size_t>(character.size, 1));
  }
  return out;
}

}  // namespace cobnut
