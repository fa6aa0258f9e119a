#include "search/text/unicode.h"

#include <utf8proc.h>

#include "base/text.h"
#include "search/text/characters.h"

namespace cobnut::search {

void append_lowered(std::string& out, Bytes text) {
  while (!text.empty()) {
    const char first = text[0];
    const Character character = is_ascii(first) ? Character{} : utf8_character(text);
    if (character.size == 0) {
      out += is_upper(first) ? static_cast<char>(first - 'A' + 'a') : first;
      text.remove_prefix(1);
      continue;
    }
    utf8proc_uint8_t bytes[4];
    const auto size = utf8proc_encode_char(utf8proc_tolower(character.code), bytes);
    out.append(reinterpret_cast<const char*>(bytes), size);
    text.remove_prefix(character.size);
  }
}

std::string lowered(Bytes text) {
  std::string out;
  out.reserve(text.size());
  append_lowered(out, text);
  return out;
}

size_t count_characters(Bytes text) {
  size_t count = 0;
  for (; !text.empty(); ++count) take_character(text);
  return count;
}

char32_t take_character(Bytes& text) {
  constexpr char32_t kBeyondUnicode = 0x110000;
  const uint8_t first = text[0];
  const Character character = is_ascii(text[0]) ? Character{first, 1} : utf8_character(text);
  text.remove_prefix(character.size == 0 ? 1 : character.size);
  return character.size == 0 ? kBeyondUnicode + first : character.code;
}

}  // namespace cobnut::search
